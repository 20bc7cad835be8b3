#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie::transfer {

/// How far a new owner has come in copying a partition from one old owner, the source. It is stored
/// in Space::meta, with this key -> value:
///   't' | partition u32, big-endian | source id, 16 bytes -> format u8 | opened u64 | flags u8 |
///     records u64 | bytes u64 | records_total u64 | cursor
struct StreamState {
  /// The partition's configuration when the change of owners began. This StreamState is valid only
  /// for that change.
  ConfigurationNumber opened;
  /// True if this node holds everything that the source held when the change began.
  bool is_covered = false;
  std::uint64_t records = 0;  ///< number of records received so far; `bytes` is their size
  std::uint64_t bytes = 0;
  /// Number of records that the source has, according to its last answer.
  std::uint64_t records_total = 0;
  /// All records with keys below this one have been received. Empty before the first record and
  /// after the last one.
  Bytes cursor;

  bool operator==(const StreamState&) const = default;
};

struct StreamKey {
  PartitionId partition;
  NodeId source;

  auto operator<=>(const StreamKey&) const = default;
};

/// Each StreamState is stored under a key in the range [stream_keys, stream_keys_end).
inline constexpr BytesView stream_keys = "t";
inline constexpr BytesView stream_keys_end = "u";

[[nodiscard]] Bytes encode_stream_key(const StreamKey& key);
[[nodiscard]] Bytes encode_stream_state(const StreamState& state);
/// Decodes the key under which a StreamState is stored. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<StreamKey> decode_stream_key(BytesView bytes);
[[nodiscard]] Result<StreamState> decode_stream_state(BytesView bytes);

}  // namespace coterie::transfer
