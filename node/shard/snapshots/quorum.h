#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "ring/epoch.h"

namespace coterie::snapshots {

/// Decides whether some copies of a partition together have every acknowledged write to the given
/// buckets.
class Quorum {
 public:
  /// The epoch must have these buckets, and must outlive this object.
  Quorum(const Epoch& epoch, std::span<const BucketId> buckets);

  [[nodiscard]] bool is_reached(PartitionId partition, std::span<const NodeId> nodes) const;
  /// Removes the nodes that the quorum does not need, beginning at the end. The first node stays.
  void trim(PartitionId partition, std::vector<NodeId>& nodes) const;

 private:
  const Epoch& epoch_;
  // The highest R among the old owners, and among the new owners of a resize.
  std::uint32_t old_r_ = 1;
  std::uint32_t new_r_ = 1;
  bool needs_each_site_ = false;
};

}  // namespace coterie::snapshots
