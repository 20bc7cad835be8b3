#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/error.h"
#include "node/transfer/hint_counts.h"
#include "node/transfer/repair_marks.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Stores one shard's hints for strict buckets. Each names a key, and an owner (the target) that
/// missed a write of it. A hint is written to the log together with other records, and nothing
/// waits for it. Used by one thread.
///
/// All hints of one target for one partition form a group. If the shard has too many hints, it
/// drops its largest group. It also drops groups that are too old. The partition of a dropped group
/// is marked (RepairMarks), so that anti-entropy finds the missed writes. Clients can go on
/// writing.
class HintBook {
 public:
  using Limits = HintLimits;
  struct Counters {
    std::uint64_t left = 0;       // hints that were stored
    std::uint64_t coalesced = 0;  // hints that were not stored because the key had one already
    std::uint64_t dropped = 0;    // hints that were dropped because of a limit or by an operator
    // Hints that were not stored, because there was no room, because the store returned an error,
    // or because the hints for the same partition and target are being dropped.
    std::uint64_t not_taken = 0;
  };
  HintBook(Store& store, const Limits& limits);

  /// Returns true once the hints of an earlier run have been counted. Before that, no record may be
  /// sent because of a hint.
  [[nodiscard]] bool is_counted() const { return counts_.is_complete(); }
  /// Returns true while there are hints to count or to drop. Call work() then.
  [[nodiscard]] bool has_work() const { return !is_counted() || !dropping_.empty(); }
  /// Counts or drops a limited number of hints. If the store returns an error, call this again
  /// later.
  [[nodiscard]] Result<void> work();

  /// Stores a hint: `target` lacks the current record of `key`.
  void leave(NodeId target, PartitionId partition, BytesView key, WallTime now);
  /// Erases a hint, because the target has the record or there is nothing to send.
  void erase(NodeId target, PartitionId partition, BytesView key);
  /// Drops the target's hints for the partition, and marks it, so that anti-entropy finds the
  /// missed writes.
  void give_up(NodeId target, PartitionId partition, WallTime now);
  /// Drops the target's hints for the partition without a mark, because a change of owners has made
  /// them useless.
  void forget(NodeId target, PartitionId partition);
  /// Finds partitions whose oldest hint for a target is too old, and calls give_up() for them.
  void check_age(WallTime now);
  [[nodiscard]] bool is_dropping(NodeId target, PartitionId partition) const;

  /// Returns the numbers of hints for each target and partition. To list the hints, call page() of
  /// the result.
  [[nodiscard]] const HintCounts& counts() const { return counts_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] RepairMarks& marks() { return marks_; }
  [[nodiscard]] const RepairMarks& marks() const { return marks_; }

 private:
  [[nodiscard]] Result<void> load_page();
  [[nodiscard]] Result<void> drop_page();
  [[nodiscard]] bool has_room(WallTime now);

  Store& store_;
  const Limits limits_;
  RepairMarks marks_;
  bool are_marks_loaded_ = false;
  HintCounts counts_;
  std::set<std::pair<NodeId, PartitionId>> dropping_;
  Counters counters_;
};

}  // namespace coterie::transfer
