#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Tracks up to which time the copies of each partition are known to agree. For example, a
/// verification time of 10:00 means that every write that any owner held at 10:00 has reached all
/// owners. This node has such a time only for partitions that it compares with all other owners.
/// Times come from this node's wall clock.
///
/// A pass is a complete comparison with every other owner. If all copies were equal in a pass, the
/// stored time is the beginning of that pass. Otherwise, two passes are needed: in the first one,
/// this node gets the writes that it lacks, and in the second one, the other owners get theirs from
/// this node. The stored time is then the beginning of the first pass.
///
/// Each partition's time is saved in Space::meta, but not at every change:
///   'r' 'v' | partition u32, big-endian -> milliseconds u64
class VerifiedThrough {
 public:
  explicit VerifiedThrough(Store& store) : store_(store) {}

  /// Loads each partition's saved verification time. Errors: corrupt, or any error from the store.
  [[nodiscard]] Result<void> load();

  struct Comparison {
    PartitionId partition;
    NodeId other;
    WallTime began;
    bool is_equal = false;   ///< whether the two Merkle trees had the same root
    std::uint64_t root = 0;  ///< the root hash of this node's copy after the comparison
  };
  /// Records a finished comparison with one other owner, which may advance the partition's
  /// verification time. Call this once all differences between the two copies are repaired.
  /// `others` are all other owners of the partition.
  void note(const Comparison& comparison, std::span<const NodeId> others, WallTime now);
  /// Erases the stored verification time of a partition. Call this when this node no longer
  /// compares the partition with all its other owners.
  void forget(PartitionId partition);
  [[nodiscard]] const std::map<PartitionId, WallTime>& all() const { return verified_; }

 private:
  struct Pass {
    WallTime began;
    std::optional<WallTime> previous;
    std::set<NodeId> done;
    bool is_equal = true;
    std::uint64_t root = 0;
  };

  void verify(PartitionId partition, WallTime through);

  Store& store_;
  std::map<PartitionId, Pass> passes_;
  std::map<PartitionId, WallTime> verified_;
  std::map<PartitionId, WallTime> saved_;
};

}  // namespace coterie::transfer
