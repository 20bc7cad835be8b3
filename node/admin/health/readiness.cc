#include "node/admin/health/readiness.h"

#include <algorithm>

#include "ring/partition_marks.h"

namespace coterie::admin {
namespace {

bool is_away(const RingView& view, NodeId node) {
  const PeerView* peer = view.peer(node);
  return peer == nullptr || peer->liveness != wire::Liveness::alive;
}

bool counts_and_votes(const RingView& view, NodeId owner, PartitionId partition) {
  if (is_away(view, owner)) return false;
  const MemberMeta& announced = view.peer(owner)->meta;
  return !is_marked(announced.unsure, partition, view.epoch->partitions()) &&
         !is_marked(announced.without_votes, partition, view.epoch->partitions());
}

/// A few copies that lack the owners to catch up from are excused. Otherwise one damaged partition
/// could take all nodes away from their clients.
bool must_catch_up(const NodeStatus& status) {
  const RingView& view = *status.view;
  std::size_t owned = 0;
  std::size_t stuck = 0;
  for (PartitionId at{0}; at.value < view.epoch->partitions(); ++at.value) {
    const auto owners = view.epoch->readers(at);
    if (std::ranges::count(owners, status.node) == 0) continue;
    ++owned;
    if (counts_and_votes(view, status.node, at)) continue;
    const auto sound = std::ranges::count_if(
        owners, [&](NodeId owner) { return counts_and_votes(view, owner, at); });
    if (sound > 0 && 2 * sound >= std::ssize(owners)) return true;
    ++stuck;
  }
  const bool is_all_there = std::ranges::none_of(
      view.epoch->members(), [&](const Member& member) { return is_away(view, member.id); });
  std::size_t unsure = 0;  // the shards know them a moment before they are announced
  for (const ShardStatus& shard : status.shards) {
    // Copies in doubt count for all buckets but those with interval durability.
    if (shard.copies_in_doubt > 0 && is_all_there) return true;
    unsure += shard.unsure_copies;
  }
  return unsure > stuck || 2 * stuck > owned;
}

}  // namespace

std::optional<std::string_view> why_unready(const NodeStatus& status) {
  if (!status.obstacle.empty()) return status.obstacle;
  for (const ShardStatus& shard : status.shards) {
    if (shard.standing != service::Standing::serving) return text_of(shard.standing);
  }
  if (!must_catch_up(status)) return std::nullopt;
  return "some copies of this node do not count or vote until they are checked or refilled; see: "
         "cluster-admin status";
}

}  // namespace coterie::admin
