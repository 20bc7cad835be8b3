#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "node/common/ring_view.h"

namespace coterie::service {

/// Says for which requests a node can still get a quorum, although it has lost some members. In a
/// doubtful case, the answer is yes. Pure.
class QuorumMap {
 public:
  enum class Use : std::uint8_t { read, write };

  /// `lost` is sorted. Both references must outlive this object.
  QuorumMap(const RingView& view, NodeId self, const std::vector<NodeId>& lost)
      : view_(view), self_(self), lost_(lost) {}

  [[nodiscard]] bool has_quorum(const Bucket& bucket, PartitionId partition, Use use) const;
  /// Returns true if clients of the bucket should stay with this node. It must be able to read and
  /// write half of the partitions. Fewer are enough if it reaches half of the members, because no
  /// other node can then do much better.
  [[nodiscard]] bool serves(const Bucket& bucket) const;
  /// Returns true if the lost members could have removed this node, and could keep all copies
  /// without it. It would not have heard of that.
  [[nodiscard]] bool may_be_removed() const;

 private:
  [[nodiscard]] bool is_lost(NodeId node) const;
  [[nodiscard]] bool may_answer(NodeId owner, PartitionId partition) const;
  [[nodiscard]] bool has_site_quorum(SiteQuorum sites, PartitionId partition) const;

  const RingView& view_;
  NodeId self_;
  const std::vector<NodeId>& lost_;
};

}  // namespace coterie::service
