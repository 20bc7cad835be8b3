#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/wire/messages.h"

/// The messages that find records by their content (docs/internals/indexes.md).
namespace coterie::wire {

/// The numeric values are part of the wire protocol.
enum class TermType : std::uint8_t {
  text = 0,
  number = 1,  ///< written as in JSON
  truth = 2,   ///< written as `true` or `false`
  /// Stands for the text, and also for the number or truth value that this text is in JSON. This
  /// type is for command lines and URLs, which have no types.
  word = 3,
};

struct QueryValue {
  TermType type = TermType::text;
  BytesView text = {};
};

/// Asks for one page of the records that match a query. The query gives equal values for the first
/// fields of the index. It may limit the next field by `from`, `to` and `prefix`.
struct Find {
  BucketId bucket;
  BytesView index;  ///< its name
  std::vector<QueryValue> equal = {};
  std::optional<QueryValue> from = {};  ///< included
  std::optional<QueryValue> to = {};    ///< not included
  std::optional<QueryValue> prefix = {};
  BytesView partition_key = {};  ///< if not empty, only the records of this partition key match
  BytesView cursor = {};
  std::uint32_t limit_records = 0;  ///< 0 means a full page
  Quorum r = {};
  bool descends = false;
  RangeShape shape = RangeShape::records;
  BytesView session = {};  ///< as in Get
};

/// A page may be short or empty, although more pages follow.
struct FindReply {
  std::vector<ScanEntry> entries = {};
  BytesView cursor = {};    ///< empty on the last page
  std::uint32_t count = 0;  ///< with RangeShape::count: the number of records on this page
  BytesView receipt = {};   ///< as in GetReply
};

/// A range of positions. It includes `from`, but not `to`.
struct IndexRange {
  BytesView from;
  BytesView to;
  /// If not 0, all positions in the range have the same term, which has this length.
  std::uint16_t term_bytes = 0;
};

/// Asks a shard for the entries of all its partitions.
struct IndexScan {
  BucketId bucket;
  std::uint64_t index = 0;              ///< its id
  std::uint64_t epoch_hash = 0;         ///< of the sender's epoch
  std::vector<IndexRange> ranges = {};  ///< they ascend, and do not overlap
  std::uint32_t limit_records = 0;
  bool descends = false;
  bool has_token = false;  ///< if true, only the entries of records with `token` are sent
  std::uint64_t token = 0;
  bool for_session = false;
};

struct IndexEntry {
  BytesView position;  ///< empty for a record that has too many terms
  BytesView key;       ///< as nodes store it
};

struct IndexScanReply {
  std::vector<IndexEntry> entries = {};
  BytesView next = {};  ///< the first position that the page does not cover; empty at the end
  /// For each partition, the configuration in which the shard's copy answers reads, or 0. The list
  /// is empty if the shard has the sender's epoch, and all its copies answer reads.
  std::vector<std::uint64_t> configurations = {};
  std::uint64_t horizon_ms = 0;  ///< with `for_session`: the lowest horizon of the shard's copies
};

}  // namespace coterie::wire
