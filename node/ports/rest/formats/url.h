#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/wire/messages.h"
#include "node/ports/http/text.h"

namespace coterie::rest {

/// A path, split into the shape that the table of routes knows and its variable parts.
struct Path {
  /// For example "/v1/buckets/{bucket}/keys/{key}". It may point into the raw path.
  std::string_view shape = {};
  std::string bucket = {};
  Bytes name = {};  ///< the key, or the name of a reader
  std::string index = {};
};
[[nodiscard]] Result<Path> parse_path(std::string_view raw_path);

/// The options of reads and writes in eventual buckets.
struct Quorums {
  wire::Quorum r = {};
  wire::Quorum w = {};
  wire::Sloppy sloppy = wire::Sloppy::bucket_default;
  wire::Durability durability = wire::Durability::bucket_default;
};

/// The parameters of a URL. docs/reference/openapi.yaml says what they mean.
struct Parameters {
  Quorums quorums = {};
  Bytes key = {};
  Bytes sort_key = {};
  Bytes from = {};
  Bytes to = {};
  Bytes through = {};
  Bytes prefix = {};
  Bytes cursor = {};
  std::string index = {};          ///< from the path
  std::vector<Bytes> values = {};  ///< of all parameters `value`, in their order
  std::uint64_t ttl_ms = 0;
  wire::Precheck precheck = wire::Precheck::none;
  std::optional<PartitionId> partition = {};
  std::uint32_t limit = limits::scan_page_records;
  std::uint32_t part = 1;
  std::uint32_t parts = 1;
  wire::RangeShape shape = wire::RangeShape::records;
  bool descends = false;
  bool means_null = false;  ///< the value `null` is no text
  bool has_base64_keys = false;
  bool wants_json = false;
  bool from_now = false;
  bool follows = true;
};
/// `allowed` has the names of the route's parameters, between spaces. `key` is from the path.
[[nodiscard]] Result<Parameters> parse_parameters(const http::Pairs& query,
                                                  std::string_view allowed, Bytes key);

/// Errors: invalid_argument for an empty partition key, too_large.
[[nodiscard]] Result<void> check_key(BytesView key, BytesView sort_key);

/// Returns the sort keys that `from`, `to` and `prefix` select. Errors: invalid_argument if the
/// parameters need a partition key and have none, too_large.
[[nodiscard]] Result<wire::SortKeyRange> sort_keys_of(const Parameters& asked);

/// The place at which the next page of a range begins.
struct RangePlace {
  /// Partition keys of a linearizable bucket that a scan has named, but not read. They come first.
  std::vector<Bytes> deferred = {};
  /// The sort key at which reading continues in the first deferred key. A descending range
  /// continues below this sort key.
  Bytes next_sort_key = {};
  PartitionId partition = {};
  Bytes scan_cursor = {};
  bool is_scanned = false;  ///< true if only the deferred keys are left
  bool descends = false;

  bool operator==(const RangePlace&) const = default;
};
[[nodiscard]] Bytes encode(const RangePlace& place);
[[nodiscard]] Result<RangePlace> decode_range_place(BytesView cursor);

}  // namespace coterie::rest
