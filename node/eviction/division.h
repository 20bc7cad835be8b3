#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "node/common/ring_view.h"

namespace coterie::eviction {

/// Says which node decides about the keys of each partition: the first owner that is alive. Only
/// gossip counts, and not the state of a link, so that all nodes come to the same result.
struct Division {
  std::vector<NodeId> deciders;       ///< by partition
  std::uint64_t hash = 0;             ///< of `deciders`
  std::vector<PartitionId> own;       ///< the partitions for which this shard decides, sorted
  std::vector<PartitionId> followed;  ///< the other partitions that this shard owns, sorted
};

struct ShardPlace {
  NodeId node;
  ShardIndex shard;
  std::uint16_t shards = 1;
};
[[nodiscard]] Division divide(const RingView& view, const ShardPlace& self);

}  // namespace coterie::eviction
