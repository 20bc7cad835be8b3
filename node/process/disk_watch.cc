#include "node/process/disk_watch.h"

#include <string>
#include <utility>

#include "base/planted.h"

namespace coterie {

void DiskWatch::note_loop(ShardIndex shard, LoopState loop) {
  Disk& disk = disks_[shard];
  if (loop == LoopState::answers && std::exchange(disk.blocked_ticks, 0) >= stuck_after_ticks) {
    log_.info("storage", "shard " + std::to_string(shard.value) + " runs again");
  }
  if (loop != LoopState::blocked || ++disk.blocked_ticks != stuck_after_ticks) return;
  disk.is_hung = true;
  log_.error("storage",
             "shard " + std::to_string(shard.value) +
                 " is stuck: the disk hangs, and a call of its file system has not returned for " +
                 std::to_string(stuck_after_ticks) +
                 " s; its connections are closed, and its copies count as away; thaw the file "
                 "system or repair the mount, because a restart does not help");
}

bool DiskWatch::is_stuck(ShardIndex shard) const {
  const auto found = disks_.find(shard);
  return found != disks_.end() && found->second.blocked_ticks >= stuck_after_ticks;
}

void DiskWatch::tick(ShardIndex shard, LoopState loop) {
  note_loop(shard, loop);
  // A busy shard sends no reports, but that says nothing about its disk.
  if (loop == LoopState::busy) return;
  Disk& disk = disks_[shard];
  if (disk.last.has_failed || ++disk.quiet_ticks < hung_after_ticks) return;
  if (std::exchange(disk.is_hung, true)) return;
  log_.error("storage", "shard " + std::to_string(shard.value) +
                            ": the disk hangs, because no sync has returned for " +
                            std::to_string(hung_after_ticks) +
                            " s; the copies of this shard count as away until it answers");
}

void DiskWatch::note(ShardIndex shard, const DiskReport& report) {
  Disk& disk = disks_[shard];
  if (std::exchange(disk.last, report).syncs == report.syncs || report.has_failed) return;
  const bool is_quick = std::exchange(disk.quiet_ticks, 0) <= recovered_within_ticks;
  if (is_quick && std::exchange(disk.is_hung, false)) {
    log_.info("storage", "shard " + std::to_string(shard.value) + ": the disk answers again");
  }
}

DiskTrouble DiskWatch::trouble() const {
  DiskTrouble out;
  for (const auto& [shard, disk] : disks_) {
    const std::uint64_t bit = std::uint64_t{1} << shard.value;
    if (disk.blocked_ticks >= stuck_after_ticks) out.stuck |= bit;
    if (disk.last.has_failed) {
      if (!is_planted("failed disk counts")) out.failed |= bit;
    } else if (disk.is_hung) {
      if (!is_planted("hung disk counts")) out.hung |= bit;
    } else if (disk.last.is_full) {
      if (!is_planted("full disk counts")) out.full |= bit;
    }
  }
  return out;
}

void DiskWatch::note_damaged(ShardIndex shard, const std::vector<PartitionId>& waiting) {
  Disk& disk = disks_[shard];
  auto before = std::exchange(disk.waiting, {});
  for (const PartitionId partition : waiting) disk.waiting[partition] = before[partition] + 1;
}

std::vector<PartitionId> DiskWatch::damaged() const {
  std::vector<PartitionId> out;
  for (const auto& [shard, disk] : disks_) {
    for (const auto& [partition, reports] : disk.waiting) {
      if (reports >= damaged_after_reports) out.push_back(partition);
    }
  }
  return out;
}

}  // namespace coterie
