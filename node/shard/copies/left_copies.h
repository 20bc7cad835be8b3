#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/error.h"
#include "base/ids.h"
#include "node/coordinator/common/local_replica.h"
#include "node/shard/copies/copy_fences.h"
#include "node/shard/copies/record_writer.h"
#include "storage/records/key.h"
#include "storage/store.h"

namespace coterie {

/// Partitions that this node does not own any more, but whose records are still stored here. The
/// records are erased when an epoch allows it and the fence of the partition is durable. Without a
/// durable fence, the node could serve a half-erased copy after a restart. Used by one thread.
class LeftCopies {
 public:
  LeftCopies(Store& store, RecordWriter& writer, CopyFences& fences)
      : store_(store), writer_(writer), fences_(fences) {}

  /// Notes that this node no longer owns the partition but still stores its records. `purged` is
  /// the generation of the copy's last purge, or nullopt if the copy was not complete when this
  /// node gave it up.
  void add(PartitionId partition, std::optional<Generation> purged);
  /// Stops tracking the partition, so that its records are not erased. Call this when this node
  /// holds the partition again.
  void forget(PartitionId partition) { left_.erase(partition); }
  [[nodiscard]] bool contains(PartitionId partition) const { return left_.contains(partition); }

  /// Reads a record of a partition that this node does not own any more. See
  /// LocalReplica::read_left().
  [[nodiscard]] Result<coordinator::LocalRead> read(PartitionId partition, BytesView key) const;

  /// Marks the partition's records as ready to be erased, so that next_to_erase() can choose it.
  void allow_erasing(PartitionId partition) { left_.at(partition).may_be_erased = true; }
  /// Returns the first partition whose records may be erased, or nullopt if there is none.
  [[nodiscard]] std::optional<PartitionId> next_to_erase() const;
  /// Describes the records that the next call of erase_some() erases.
  [[nodiscard]] Wanted next_page(PartitionId partition, const KeyRange& range) const;
  /// Erases one batch of the partition's records. After the last batch, it also erases the fence
  /// and forgets the partition. `range` is the whole partition. Errors: those of the store.
  [[nodiscard]] Result<void> erase_some(PartitionId partition, const KeyRange& range);

 private:
  struct Left {
    std::optional<Generation> purged;
    bool may_be_erased = false;
    /// Reading ahead begins here, because the table keeps erased records until a checkpoint.
    Bytes next_key;
  };

  Store& store_;
  RecordWriter& writer_;
  CopyFences& fences_;
  std::map<PartitionId, Left> left_;
};

}  // namespace coterie
