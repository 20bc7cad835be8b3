#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "storage/records/key.h"
#include "storage/walker.h"

namespace coterie {
class Shard;
}

namespace coterie::eviction {

/// Returns how many records of a step a record of this size counts for.
[[nodiscard]] constexpr std::size_t cost_in_records(std::size_t bytes) {
  return 1 + bytes / 2048;
}

/// Leads a Walker through some partitions in turn. The caller sets the time and the budget of each
/// step. Used by the shard's thread.
class Walk {
 public:
  /// Its methods must not use the store.
  class Visitor {
   public:
    virtual ~Visitor() = default;
    /// Returns false to skip the partition.
    [[nodiscard]] virtual bool enter(PartitionId partition) = 0;
    /// Returns how many partitions one step may try.
    [[nodiscard]] virtual std::size_t tries_a_step() const { return SIZE_MAX; }
    /// Is called after enter(). Returns the ranges to read, in ascending order, or nullopt for the
    /// whole partition.
    [[nodiscard]] virtual std::optional<std::vector<KeyRange>> ranges(PartitionId /*partition*/) {
      return std::nullopt;
    }
    /// Gets a record with Detail::outline. Returns false to end the step after this record.
    [[nodiscard]] virtual bool visit(PartitionId partition, BytesView key, BytesView record) = 0;
    /// `is_whole` is false if some records of these ranges were not visited.
    virtual void leave(PartitionId partition, bool is_whole) = 0;
  };

  /// Beginning a scan costs about as much as reading this many records.
  static constexpr std::size_t scan_start_records = 16;

  Walk(Shard& shard, Visitor& visitor);

  /// `partitions` must be sorted.
  void set_partitions(const std::vector<PartitionId>& partitions);
  /// Reads about `records` records, and returns how many it has read. No partition is entered twice
  /// within limits::eviction_revisit.
  std::size_t step(std::size_t records);
  [[nodiscard]] bool is_in_partition() const { return partition_.has_value(); }
  /// Returns true if the last step ended before it had tried all partitions.
  [[nodiscard]] bool is_searching() const { return vain_tries_ > 0; }

 private:
  struct Stop {
    PartitionId partition;
    Instant not_before = Instant::min();
  };

  [[nodiscard]] bool enter_next();
  [[nodiscard]] Wanted next_page() const;
  void read_page();
  void leave(bool is_whole);

  Shard& shard_;
  Visitor& visitor_;
  std::vector<Stop> stops_;
  std::size_t next_stop_ = 0;
  std::size_t tries_left_ = 0;  // in this step
  std::size_t vain_tries_ = 0;  // since the last entered partition, or the last whole round
  Instant next_round_ = Instant::min();  // the end of the pause after a long search in vain
  std::optional<PartitionId> partition_;
  std::vector<KeyRange> unread_;  // of that partition; the last one is read next
  std::size_t records_left_ = 0;  // in this step
  bool is_paused_ = false;        // true if the visitor has ended this step
  Walker walker_;
};

}  // namespace coterie::eviction
