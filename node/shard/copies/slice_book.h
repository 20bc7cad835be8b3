#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/shard/copies/bucket_slices.h"
#include "node/shard/copies/purge_schedule.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie {

/// What a shard knows about the slices of its partitions: when a purge has work there, and which
/// buckets they hold. Each checkpoint stores this, so that a start need not read the table
/// (docs/reference/storage-formats.md, Slices). Used by one thread.
class SliceBook {
 public:
  explicit SliceBook(Store& store) : store_(store), schedule_(store) {}
  SliceBook(const SliceBook&) = delete;
  SliceBook& operator=(const SliceBook&) = delete;
  ~SliceBook() { store_.set_checkpoint_notes({}); }

  /// The first call loads what the last run has stored.
  void set_epoch(std::shared_ptr<const Epoch> epoch);

  /// Call this for every write, before the store gets it. See PurgeSchedule::note_write().
  void note_write(const Write& write, std::optional<WallTime> purge_due);
  /// Call this when a purge has read records, and has told schedule() and buckets() about them.
  void note_change(PartitionId partition) { is_changed_[partition.value] = 1; }
  void note_empty(PartitionId partition);

  [[nodiscard]] PurgeSchedule& schedule() { return schedule_; }
  [[nodiscard]] BucketSlices& buckets() { return buckets_; }

 private:
  void load(const Store::Opening& opening);
  [[nodiscard]] bool restore(PartitionId partition, const TreeCell& root, BytesView stored);
  [[nodiscard]] std::vector<Write> take_changes();

  Store& store_;
  PurgeSchedule schedule_;
  BucketSlices buckets_;
  std::vector<std::uint8_t> is_changed_;  // for each partition, since the last checkpoint
};

}  // namespace coterie
