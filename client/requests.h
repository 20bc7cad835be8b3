#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/ids.h"
#include "client/options.h"
#include "client/results.h"

namespace coterie::client {

/// A put or a delete. Create one with the functions below, whose names say whether the write
/// replaces the values that you have read, or replaces nothing.
struct Write {
  /// Creates a put that replaces the values covered by `context`, which should come from a get of
  /// the same key. Any value written since that get remains as a sibling.
  [[nodiscard]] static Write put(Key key, Bytes value, Context context) {
    return {std::move(key), std::move(value), std::move(context), false};
  }
  /// Creates a put that replaces nothing. If the key already has a value, the old and the new value
  /// become siblings.
  [[nodiscard]] static Write put_blind(Key key, Bytes value) {
    return {std::move(key), std::move(value), Context(), false};
  }
  /// Creates a write that deletes the values covered by `context`.
  [[nodiscard]] static Write remove(Key key, Context context) {
    return {std::move(key), Bytes(), std::move(context), true};
  }

  Key key{};
  Bytes value{};
  Context context{};
  bool is_delete = false;
  bool is_change = false;  ///< true for the result of ValueChange::of()
  /// If not 0, the value expires at this time, in milliseconds since 1970, whatever
  /// PutOptions::time_to_live says. Copy Sibling::expires_ms to keep the expiry that you have read.
  std::uint64_t expires_ms = 0;
};

/// The records that a scan reads: either those of one partition key, ordered by sort key, or a
/// whole bucket, in the order of the tokens.
struct Range {
  std::string bucket = "default";
  /// The partition key to scan. If empty, the whole bucket is scanned.
  Bytes partition_key{};
  /// The scan begins at `sort_key_from` and ends before `sort_key_to`. An empty `sort_key_to` means
  /// no upper bound. Both fields require `partition_key` to be set.
  Bytes sort_key_from{};
  Bytes sort_key_to{};
  /// Limits the scan to one partition of the bucket, so that you can scan several at the same time.
  std::optional<PartitionId> partition{};
  /// Limits the range to the sort keys that begin with these bytes. It requires `partition_key`.
  Bytes sort_key_prefix{};
};

}  // namespace coterie::client
