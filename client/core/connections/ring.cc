#include "client/core/connections/ring.h"

#include <algorithm>
#include <utility>

#include "ring/epoch_codec.h"

namespace coterie::client {

const Ring::Node* Ring::node(NodeId id) const {
  const auto found = std::ranges::lower_bound(nodes, id, {}, &Node::id);
  return found == nodes.end() || found->id != id ? nullptr : &*found;
}

std::optional<Target> Ring::Node::target(PartitionId partition) const {
  if (shards == 0 || !address) return std::nullopt;
  return Target{.node = id,
                .shard = ShardIndex{static_cast<std::uint16_t>(partition.value % shards)}};
}

Result<Ring> read_ring(const wire::RingReply& reply, const Ring& before) {
  Ring ring{.epoch = before.epoch, .nodes = {}, .told_by = {}};
  if (!reply.epoch.empty()) {
    auto epoch = decode_epoch(reply.epoch);
    if (!epoch) return std::unexpected(epoch.error());
    if (before.epoch != nullptr && epoch->cluster() != before.epoch->cluster()) {
      return fail(ErrorCode::refused, "it belongs to another cluster");
    }
    // The node that answered may have an older epoch than this client. The client then keeps its
    // own.
    const bool is_newer = before.epoch == nullptr || epoch->number() > before.epoch->number();
    if (is_newer) ring.epoch = std::make_shared<const Epoch>(std::move(*epoch));
  }
  if (ring.epoch == nullptr) return fail(ErrorCode::corrupt, "its answer has no ring");
  for (const auto& member : reply.members) {
    auto address = Address::parse(member.client_address);
    ring.nodes.push_back({.id = member.node,
                          .liveness = member.liveness,
                          .shards = member.shards,
                          .address = address ? std::optional(std::move(*address)) : std::nullopt,
                          .is_slow = member.is_slow,
                          .features = member.features});
    if (auto redis = Address::parse(member.redis_address)) {
      ring.nodes.back().redis_address = *std::move(redis);
    }
  }
  ring.redis_databases = reply.redis_databases;
  std::ranges::sort(ring.nodes, {}, &Ring::Node::id);
  return ring;
}

}  // namespace coterie::client
