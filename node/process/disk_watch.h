#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/log.h"
#include "node/common/ring_view.h"
#include "node/common/shard_evidence.h"
#include "node/process/loop_check.h"

namespace coterie {

/// Detects failed, hung and full disks, and stuck shards. It also detects copies with unreadable
/// records that are not repaired soon. It runs on the control loop, because a hung disk can block
/// its shard's loop.
///
/// It counts calls of tick() and reads no clock. Otherwise a pause of the whole process would look
/// like a hung disk.
class DiskWatch {
 public:
  /// A disk hangs if no sync has returned for this many ticks. An idle shard begins a sync after
  /// two ticks, so a sync that takes up to five seconds never counts as a hang.
  static constexpr unsigned hung_after_ticks = 8;
  /// The hang is over once two syncs have returned within this many ticks. This is less than
  /// hung_after_ticks, so that a slow disk does not switch between hung and healthy all the time.
  static constexpr unsigned recovered_within_ticks = 5;
  /// A shard is stuck once its loop was blocked at this many ticks, without an answer between them.
  static constexpr unsigned stuck_after_ticks = 5;
  /// A copy counts as damaged once this many calls of note_damaged() in a row have named its
  /// partition. So the copy stays in use if its unreadable records are repaired at once.
  static constexpr unsigned damaged_after_reports = 3;

  explicit DiskWatch(Log& log) : log_(log) {}

  /// Call this once a second for each shard, and then ask the shard for a report.
  void tick(ShardIndex shard, LoopState loop = LoopState::answers);
  [[nodiscard]] bool is_stuck(ShardIndex shard) const;
  void note(ShardIndex shard, const DiskReport& report);
  [[nodiscard]] DiskTrouble trouble() const;

  /// Call this once a second for each shard. `waiting` has the partitions in which unreadable
  /// records wait for a good copy.
  void note_damaged(ShardIndex shard, const std::vector<PartitionId>& waiting);
  /// Returns the partitions whose copies count as damaged.
  [[nodiscard]] std::vector<PartitionId> damaged() const;

 private:
  struct Disk {
    DiskReport last;
    unsigned quiet_ticks = 0;    // since a sync has returned
    unsigned blocked_ticks = 0;  // since the loop has answered
    bool is_hung = false;
    std::map<PartitionId, unsigned> waiting;  // the number of reports in a row that named each
  };

  void note_loop(ShardIndex shard, LoopState loop);

  Log& log_;
  std::map<ShardIndex, Disk> disks_;
};

}  // namespace coterie
