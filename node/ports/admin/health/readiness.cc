#include "node/ports/admin/health/readiness.h"

#include <algorithm>

#include "node/common/copy_health.h"

namespace coterie::admin {
namespace {

bool is_away(const RingView& view, NodeId node) {
  const PeerView* peer = view.peer(node);
  return peer == nullptr || peer->liveness != wire::Liveness::alive;
}

/// Returns true if at least half of the partition's owners can do everything.
bool has_sound_owners(const RingView& view, PartitionId partition) {
  const auto owners = view.epoch->readers(partition);
  const auto sound = std::ranges::count_if(
      owners, [&](NodeId owner) { return copy_health(view, owner, partition).can_vote; });
  return sound > 0 && 2 * sound >= std::ssize(owners);
}

/// Returns true if other nodes with data are alive, and each of them has a bad disk.
bool are_other_disks_bad(const RingView& view, NodeId self) {
  bool has_others = false;
  for (const Member& member : view.epoch->members()) {
    if (member.id == self || member.is_witness || is_away(view, member.id)) continue;
    if (!has_bad_disk(view, member.id)) return false;
    has_others = true;
  }
  return has_others;
}

std::optional<std::string_view> trouble_with_disks(const NodeStatus& status) {
  const RingView& view = *status.view;
  const PeerView* self = view.peer(status.node);
  const CopyTrouble disk = self == nullptr ? CopyTrouble::none : worst_disk(self->meta);
  if (disk == CopyTrouble::none) return std::nullopt;
  if (disk == CopyTrouble::failed)
    return "a disk of this node has failed; see: cluster-admin status";
  // If the disks of all nodes stall together, they stay ready. Otherwise no client could read.
  if (disk == CopyTrouble::hung && !are_other_disks_bad(view, status.node))
    return "a disk of this node hangs: no sync returns; see: cluster-admin status";
  // If most disks are full, their nodes stay ready. Otherwise no client could read or delete.
  for (const PartitionId at : view.epoch->partitions_of(status.node)) {
    if (copy_health(view, status.node, at).trouble == CopyTrouble::full &&
        has_sound_owners(view, at)) {
      return "a disk of this node is full; see: cluster-admin status";
    }
  }
  return std::nullopt;
}

/// Returns true if this node announces copies as unsure only because of unreadable records. It
/// still serves all other keys. The announcement outlasts a repair by a moment, so this function
/// also counts damage that is already repaired.
bool has_only_damaged_records(const NodeStatus& status) {
  const PeerView* self = status.view->peer(status.node);
  if (self == nullptr || self->meta.unsure == all_partitions) return false;
  bool has_met_damage = false;
  for (const ShardStatus& shard : status.shards) {
    if (shard.unsure_copies > 0) return false;
    if (shard.held.damaged_records + shard.anti_entropy.damaged_waiting > 0) has_met_damage = true;
  }
  return has_met_damage;
}

/// A few copies that lack the owners to catch up from are excused. Otherwise one damaged partition
/// could take all nodes away from their clients.
bool must_catch_up(const NodeStatus& status) {
  RingView view = *status.view;
  if (has_only_damaged_records(status)) {
    std::ranges::find(view.peers, status.node, &PeerView::node)->meta.unsure.clear();
  }
  std::size_t owned = 0;
  std::size_t stuck = 0;
  for (PartitionId at{0}; at.value < view.epoch->partitions(); ++at.value) {
    const auto owners = view.epoch->readers(at);
    if (std::ranges::count(owners, status.node) == 0) continue;
    ++owned;
    const CopyHealth own = copy_health(view, status.node, at);
    if (own.can_vote || own.trouble == CopyTrouble::full || own.has_bad_disk()) continue;
    if (has_sound_owners(view, at)) return true;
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
  if (const auto why = trouble_with_disks(status)) return why;
  for (const ShardStatus& shard : status.shards) {
    if (shard.standing != service::Standing::serving) return text_of(shard.standing);
  }
  if (!must_catch_up(status)) return std::nullopt;
  return "some copies of this node do not count or vote until they are checked or refilled; see: "
         "cluster-admin status";
}

}  // namespace coterie::admin
