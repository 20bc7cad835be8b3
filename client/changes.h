#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/wire/batch.h"
#include "client/results.h"

/// Atomic changes in linearizable buckets.
namespace coterie::client {

/// A condition for a record. If it does not hold, no step of the batch is applied.
struct Condition {
  [[nodiscard]] static Condition none() { return {}; }
  [[nodiscard]] static Condition absent() { return {.kind = wire::Condition::absent}; }
  [[nodiscard]] static Condition present() { return {.kind = wire::Condition::present}; }
  /// Returns a condition that holds if the record still has this revision, that is, if nobody has
  /// changed it since. Revision 0 means that the record must not exist.
  [[nodiscard]] static Condition revision(std::uint64_t revision) {
    return {.kind = wire::Condition::revision, .at = revision};
  }
  [[nodiscard]] static Condition value(Bytes value) {
    return {.kind = wire::Condition::value, .expected = std::move(value)};
  }
  /// Returns a condition that holds if the record has a decimal integer from `least` to `most`
  /// before the batch. A missing record counts as 0. The batch fails with `invalid_argument` if the
  /// record has any other value, or if an earlier step changes it.
  [[nodiscard]] static Condition between(std::int64_t least, std::int64_t most) {
    return {.kind = wire::Condition::bounds,
            .expected = wire::encode(wire::Bounds{.at_least = least, .at_most = most})};
  }
  [[nodiscard]] static Condition at_least(std::int64_t least) { return between(least, INT64_MAX); }
  [[nodiscard]] static Condition at_most(std::int64_t most) { return between(INT64_MIN, most); }

  wire::Condition kind = wire::Condition::none;
  std::uint64_t at = 0;
  Bytes expected{};
};

/// One step of a batch: it reads or changes one record. Make it with one of the functions below.
/// when() adds a condition.
struct Change {
  [[nodiscard]] static Change read(Bytes sort_key) { return {.sort_key = std::move(sort_key)}; }
  /// Returns a step that writes `value` to a record. If `time_to_live` is zero, the bucket's
  /// default is used.
  [[nodiscard]] static Change put(Bytes sort_key, Bytes value,
                                  std::chrono::milliseconds time_to_live = {}) {
    return {.sort_key = std::move(sort_key),
            .action = wire::Action::put,
            .value = std::move(value),
            .time_to_live = time_to_live};
  }
  [[nodiscard]] static Change remove(Bytes sort_key) {
    return {.sort_key = std::move(sort_key), .action = wire::Action::remove};
  }
  /// Removes all records of the partition key, however many there are.
  [[nodiscard]] static Change clear() { return {.action = wire::Action::clear}; }
  /// Adds `amount` to the record's value, which must be a decimal integer. A missing record counts
  /// as 0.
  [[nodiscard]] static Change add(Bytes sort_key, std::int64_t amount) {
    return {.sort_key = std::move(sort_key), .action = wire::Action::add, .amount = amount};
  }
  [[nodiscard]] static Change append(Bytes sort_key, Bytes value) {
    return {
        .sort_key = std::move(sort_key), .action = wire::Action::append, .value = std::move(value)};
  }
  /// Sets an existing record's time to live, counted from now. Zero means that it never expires.
  [[nodiscard]] static Change expire(Bytes sort_key, std::chrono::milliseconds time_to_live) {
    return {.sort_key = std::move(sort_key),
            .action = wire::Action::expire,
            .time_to_live = time_to_live};
  }
  /// Returns the same step with a condition.
  [[nodiscard]] Change when(Condition wanted) && {
    condition = std::move(wanted);
    return std::move(*this);
  }

  Bytes sort_key{};
  Condition condition{};
  wire::Action action = wire::Action::read;
  Bytes value{};
  std::int64_t amount = 0;
  std::chrono::milliseconds time_to_live{0};
};

/// Operations ("steps") on records that share a partition key. They are applied atomically.
struct Batch {
  std::string bucket = "default";
  Bytes partition_key{};
  std::vector<Change> steps{};
  /// If set, the batch waits until the partition key's revision is greater than this number, or
  /// until shortly before the deadline. Such a batch must be read-only. A partition key that was
  /// never written has revision 0.
  std::optional<std::uint64_t> after_revision{};
};

/// Steps on records with any partition keys of one bucket. They are applied atomically.
struct Transaction {
  struct Step {
    Bytes partition_key;
    Change change;
  };
  std::string bucket = "default";
  std::vector<Step> steps{};
};

[[nodiscard]] inline bool only_reads(const Batch& batch) {
  return std::ranges::all_of(batch.steps,
                             [](const Change& step) { return step.action == wire::Action::read; });
}

/// The state of a record after a batch. If the batch was not applied, this is the record's
/// unchanged state.
struct Found {
  bool is_present = false;
  std::uint64_t revision = 0;  ///< the revision at which the record was last written
  /// When the record expires, in milliseconds since 1970. 0 means never.
  std::uint64_t expires_ms = 0;
  Bytes value{};  ///< the record's value; left empty if this batch has just put it

  bool operator==(const Found&) const = default;
};

struct Applied {
  /// False if a condition did not hold, in which case nothing was changed.
  bool is_applied = false;
  /// If `is_applied` is false: the index of the first step whose condition did not hold.
  std::size_t failed = 0;
  /// The revision of the partition key. It grows with each change of the key's records. After a
  /// Transaction, only the revisions in `records` have a meaning.
  std::uint64_t revision = 0;
  std::vector<Found> records{};  ///< one record for each step, in the order of the steps
};

struct ApplyOptions {
  std::optional<std::chrono::milliseconds> deadline{};
};

}  // namespace coterie::client
