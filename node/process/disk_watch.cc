#include "node/process/disk_watch.h"

#include <string>
#include <utility>

#include "base/planted.h"

namespace coterie {

void DiskWatch::tick(ShardIndex shard) {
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
