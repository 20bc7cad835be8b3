#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/error.h"
#include "node/transfer/hinted_handoff/hint_counts.h"
#include "node/transfer/hinted_handoff/repair_marks.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Stores one shard's hints for strict buckets. Each hint names a key and an owner (the target)
/// that missed a write to that key. Hints are written to the log along with other records, but no
/// request waits for them to become durable. Used by one thread.
///
/// All hints for one target and one partition form a group. If the shard has too many hints, it
/// drops its largest group instead of refusing client writes. It also drops groups that are too
/// old. The partition of a dropped group is marked (RepairMarks), so that anti-entropy finds the
/// missed writes.
class HintBook {
 public:
  using Limits = HintLimits;
  struct Counters {
    std::uint64_t left = 0;       // how many hints have been stored
    std::uint64_t coalesced = 0;  // hints that were not stored because the key had one already
    std::uint64_t dropped = 0;    // hints that were dropped because of a limit or by an operator
    // Hints that were not stored, because there was no room, because the store returned an error,
    // or because the hints for the same partition and target are being dropped.
    std::uint64_t not_taken = 0;
  };
  HintBook(Store& store, const Limits& limits);

  /// Returns true once the hints stored before the last restart have been counted. Handoff must not
  /// send any records until then.
  [[nodiscard]] bool is_counted() const { return counts_.is_complete(); }
  /// Returns true while hints from before the last restart remain to be counted, or dropped hints
  /// remain to be erased.
  [[nodiscard]] bool has_work() const { return !is_counted() || !dropping_.empty(); }
  /// Describes the hints that work() reads next. Requires has_work().
  [[nodiscard]] Wanted next_page() const;
  /// Does one batch of background work: counts hints stored before the last restart, or erases
  /// hints that are being dropped. If the store returns an error, call this again later.
  [[nodiscard]] Result<void> work();

  /// Stores a hint: `target` lacks the current record of `key`.
  void leave(NodeId target, PartitionId partition, BytesView key, WallTime now);
  /// Erases the hint that `target` lacks `key`. Call this once the target has the record, or if
  /// there is no record to send.
  void erase(NodeId target, PartitionId partition, BytesView key);
  /// Drops the hints for this target and partition, and marks the partition so that anti-entropy
  /// finds the missed writes.
  void give_up(NodeId target, PartitionId partition, WallTime now);
  /// Drops the hints for this target and partition after a change of owners has made them obsolete.
  /// Unlike give_up(), this does not mark the partition for anti-entropy.
  void forget(NodeId target, PartitionId partition);
  /// Enforces the age limit for hints. If one hint is too old, all hints with the same target and
  /// partition are dropped, and anti-entropy must find the missed writes (see give_up()).
  void check_age(WallTime now);
  /// Returns true if the hint exists. Also returns true if the store cannot be read.
  [[nodiscard]] bool has(BytesView hint) const;
  /// If set, a mark gets the time of the oldest hint that it replaces.
  void let_marks_keep_age(bool is_set) { marks_keep_age_ = is_set; }
  [[nodiscard]] bool is_dropping(NodeId target, PartitionId partition) const;

  /// Returns the hint counts per target and partition. To list the hints, call page() on the
  /// result.
  [[nodiscard]] const HintCounts& counts() const { return counts_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  /// Returns how many marks this run has made in place of hints. Marks from an earlier run, and
  /// those that were made for other reasons, do not count.
  [[nodiscard]] std::size_t marks_for_hints() const { return marks_for_hints_; }
  [[nodiscard]] RepairMarks& marks() { return marks_; }
  [[nodiscard]] const RepairMarks& marks() const { return marks_; }

 private:
  [[nodiscard]] Result<void> load_page();
  [[nodiscard]] Result<void> drop_page();
  [[nodiscard]] bool has_room(WallTime now);
  void mark_in_place_of_hints(PartitionId partition, NodeId target, WallTime now);

  Store& store_;
  const Limits limits_;
  RepairMarks marks_;
  bool are_marks_loaded_ = false;
  bool marks_keep_age_ = false;
  std::size_t marks_for_hints_ = 0;
  HintCounts counts_;
  std::set<std::pair<NodeId, PartitionId>> dropping_;
  Bytes dropped_to_;  // where the last page of a drop has ended
  Counters counters_;
};

}  // namespace coterie::transfer
