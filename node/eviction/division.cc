#include "node/eviction/division.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::eviction {

Division divide(const RingView& view, const ShardPlace& self) {
  const auto is_alive = [&](NodeId node) {
    const PeerView* peer = view.peer(node);
    return node == self.node || (peer != nullptr && peer->liveness == wire::Liveness::alive);
  };
  Division out;
  Bytes listed;
  for (std::uint32_t number = 0; number < view.epoch->partitions(); ++number) {
    const auto owners = view.epoch->readers(PartitionId{number});
    const auto first = std::ranges::find_if(owners, is_alive);
    const NodeId decider = first == owners.end() ? NodeId{} : *first;
    out.deciders.push_back(decider);
    ByteWriter(listed).u64(decider.high ^ decider.low);
    if (number % self.shards == self.shard.value && std::ranges::count(owners, self.node) > 0) {
      (decider == self.node ? out.own : out.followed).push_back(PartitionId{number});
    }
  }
  out.hash = hash64(listed);
  return out;
}

}  // namespace coterie::eviction
