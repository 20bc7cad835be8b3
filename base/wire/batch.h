#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/range_shape.h"

/// Arguments and results for the functions of a linearizable bucket. Each function reads or changes
/// records that share a partition key (docs/reference/protocol.md, Linearizable buckets).
namespace coterie::wire {

/// A condition on a record, checked before the batch changes anything. The numeric values are part
/// of the wire protocol.
enum class Condition : std::uint8_t {
  none = 0,
  absent = 1,
  present = 2,
  revision = 3,  ///< the record has the revision Step::revision; 0 stands for an absent record
  value = 4,     ///< the record has the value Step::expected
  /// The record has a decimal integer within the Bounds that Step::expected encodes. An absent
  /// record counts as 0, and any other value is an error.
  bounds = 5,
};

/// The numbers from `at_least` to `at_most`, including both.
struct Bounds {
  std::int64_t at_least = INT64_MIN;
  std::int64_t at_most = INT64_MAX;
};

/// What a batch step does to its record. The numeric values are part of the wire protocol.
enum class Action : std::uint8_t {
  read = 0,
  put = 1,
  remove = 2,
  /// Adds Step::amount to the value, which must be a decimal integer. An absent record counts as 0.
  /// The expiry time does not change.
  add = 3,
  append = 4,  ///< appends Step::value to the value; the expiry time does not change
  expire = 5,  ///< changes only the expiry time
  clear = 6,   ///< removes all records of the partition key
};

struct Step {
  BytesView sort_key;
  Condition condition = Condition::none;
  std::uint64_t revision = 0;
  BytesView expected;
  Action action = Action::read;
  BytesView value;
  /// For `put`, a positive amount is the time at which the record expires, in milliseconds since
  /// 1970. Older nodes use `time_to_live_ms` instead.
  std::int64_t amount = 0;
  /// The time until the record expires. For `put`, 0 means the bucket's default. For `expire`, 0
  /// means that the record never expires.
  std::uint64_t time_to_live_ms = 0;

  bool operator==(const Step&) const = default;
};

/// Steps that are applied together. All conditions are checked before the first action. If one does
/// not hold, nothing is changed.
struct Batch {
  std::vector<Step> steps;  ///< the steps of the batch; at most limits::batch_steps

  /// Returns true if the batch changes nothing.
  [[nodiscard]] bool only_reads() const;
  [[nodiscard]] bool has_bounds() const;
};

/// The name of the function that runs a Transact.
inline constexpr BytesView transact_function = "transact";

/// A batch whose steps have partition keys of their own, all in one bucket. The answer is a
/// BatchReply.
struct Transact {
  std::vector<BytesView> partition_keys;  ///< one for each step
  Batch batch;                            ///< at most limits::transaction_keys steps
};

/// Returns true if a transaction over both partition keys is sent to the first. The choice depends
/// on the keys alone, so that a retry meets the first attempt, and rivals meet at one coordinator.
[[nodiscard]] bool is_better_home(BytesView one, BytesView other);

/// The state of a record after its step. If the batch was not applied, the state before the batch.
struct StepResult {
  bool is_present = false;
  std::uint64_t revision = 0;  ///< the revision at which the record was last written
  /// The expiry time in milliseconds since 1970, or 0 if the record never expires.
  std::uint64_t expires_ms = 0;
  /// The record's value. Empty after a `put`, because the client already knows the value.
  BytesView value;

  bool operator==(const StepResult&) const = default;
};

struct BatchReply {
  bool is_applied = false;          ///< false if a condition did not hold
  std::uint32_t failed = 0;         ///< the index of the first step whose condition did not hold
  std::vector<StepResult> results;  ///< the result of each step
};

/// The arguments of the function `range`, which reads the records of one partition key in the order
/// of their sort keys.
struct RangeRead {
  BytesView from;  ///< the range starts at this sort key
  BytesView to;    ///< the range ends before this sort key; empty if there is no end
  /// The maximum number of records to return; 0 means as many as fit in the reply.
  std::uint32_t records = 0;
  bool descends = false;  ///< the reply begins with the highest sort key
  RangeShape shape = RangeShape::records;

  /// Returns true if the request uses options that older nodes do not know. A node sets
  /// RangeReply::next only for such a request.
  [[nodiscard]] bool has_options() const { return descends || shape != RangeShape::records; }
};

/// The name of the function that removes a range of records. It takes a RangeRead, and uses only
/// `from` and `to`. It returns a RangeReply whose `count` is the number of removed records. A range
/// with many expired records takes several calls: the first ones remove only expired records, and
/// set `has_more`.
inline constexpr BytesView remove_range_function = "remove_range";

struct RangeRecord {
  BytesView sort_key;
  StepResult record;
};

struct RangeReply {
  std::vector<RangeRecord> records;
  bool has_more = false;  ///< there are further records in the range
  /// The number of records that RangeShape::count has found. `records` is then empty.
  std::uint64_t count = 0;
  /// If this is set, the next request must use it as `from`, or as `to` if it descends. Otherwise
  /// the next request continues behind the last record.
  Bytes next = {};
};

[[nodiscard]] Bytes encode(const Bounds& bounds);
/// Errors: corrupt; invalid_argument if no number lies within the bounds.
[[nodiscard]] Result<Bounds> decode_bounds(BytesView bytes);

[[nodiscard]] Bytes encode(const Batch& batch);
[[nodiscard]] Bytes encode(const Transact& transact);
[[nodiscard]] Bytes encode(const RangeRead& range);
[[nodiscard]] Bytes encode(const RangeReply& reply);
[[nodiscard]] Bytes encode(const BatchReply& reply);
/// These functions decode what encode() wrote. The decoded values point into `bytes`. Errors:
/// corrupt; too_large (too many steps, or a key that is too long); unsupported_version.
[[nodiscard]] Result<Batch> decode_batch(BytesView bytes);
[[nodiscard]] Result<Transact> decode_transact(BytesView bytes);
[[nodiscard]] Result<BatchReply> decode_batch_reply(BytesView bytes);
[[nodiscard]] Result<RangeRead> decode_range(BytesView bytes);
[[nodiscard]] Result<RangeReply> decode_range_reply(BytesView bytes);

}  // namespace coterie::wire
