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

  /// Marks the partition's records as ready to be erased.
  void allow_erasing(PartitionId partition);
  /// Returns true if the store has the note of a drop that has not ended.
  [[nodiscard]] bool was_interrupted(PartitionId partition) const;
  /// Returns true if the records of any partition may be erased, and are not gone yet.
  [[nodiscard]] bool has_work() const;
  /// Returns a partition for which step() can do something now, or nullopt if there is none.
  [[nodiscard]] std::optional<PartitionId> next_to_erase() const;
  /// Describes the records that the next step() reads. `range` is the whole partition.
  [[nodiscard]] std::optional<Wanted> next_page(PartitionId partition, const KeyRange& range) const;
  /// Takes the partition one step further. The last step erases the fence and forgets the
  /// partition. Errors: those of the store.
  [[nodiscard]] Result<void> step(PartitionId partition, const KeyRange& range);

 private:
  enum class Phase : std::uint8_t {
    kept,
    /// The records of indexed buckets are erased one by one, which also erases their entries.
    unlisting,
    dropping,
  };
  struct Left {
    std::optional<Generation> purged;
    Phase phase = Phase::kept;
    /// An index may have been built while an earlier drop hid the records. So only a scrub can
    /// correct the indexes.
    bool is_repeated = false;
    // The phase `unlisting` begins again when an index is added.
    Bytes next_key;
    std::uint64_t newest_index = 0;
  };

  [[nodiscard]] Result<Bytes> unlist(const Wanted& page);
  [[nodiscard]] Result<void> begin_drop(PartitionId partition);
  [[nodiscard]] Result<void> finish(PartitionId partition);
  [[nodiscard]] Write emptying_write(PartitionId partition, bool is_emptying) const;

  Store& store_;
  RecordWriter& writer_;
  CopyFences& fences_;
  std::map<PartitionId, Left> left_;
};

}  // namespace coterie
