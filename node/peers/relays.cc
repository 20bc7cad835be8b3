#include "node/peers/relays.h"

#include <tuple>
#include <utility>

#include "ring/sites.h"

namespace coterie {

bool Relays::is_far(NodeId node) const {
  return view_ != nullptr && are_apart(*view_->epoch, self_, node);
}

std::optional<PeerLinks::Target> Relays::choose(std::span<const wire::Recipient> recipients,
                                                PartitionId partition) {
  std::optional<PeerLinks::Target> best;
  std::tuple<bool, bool, std::uint64_t> lowest;
  for (const wire::Recipient& each : recipients) {
    const auto target = links_.shard_of(each.node, partition);
    if (!target || !links_.can_send(*target)) continue;
    // The ids break ties. So each node keeps to its own few relays, and its bundles get fuller.
    const std::tuple cost(
        links_.is_doubted(*target) || !links_.is_alive(each.node),
        !view_->peer(each.node)->meta.unreached.empty() || links_.is_slow(each.node),
        each.node.low ^ self_.low);
    if (best && cost >= lowest) continue;
    best = target;
    lowest = cost;
  }
  return best;
}

Bytes Relays::wrap(std::vector<wire::Recipient> recipients, BytesView write, bool may_wait) {
  const std::uint32_t deadline_ms = wire::decode_header(write)->deadline_ms;
  return wire::encode(
      wire::Relay{.recipients = std::move(recipients), .write = write.substr(wire::header_bytes)},
      may_wait ? wire::Kind::relay_later : wire::Kind::relay, {.deadline_ms = deadline_ms});
}

}  // namespace coterie
