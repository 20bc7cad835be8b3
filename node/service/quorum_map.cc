#include "node/service/quorum_map.h"

#include <algorithm>

#include "ring/transition/entries.h"

namespace coterie::service {

bool QuorumMap::is_lost(NodeId node) const {
  return std::ranges::binary_search(lost_, node);
}

/// A lost owner that still runs may answer another owner, which then coordinates the request.
bool QuorumMap::may_answer(NodeId owner, PartitionId partition) const {
  if (!is_lost(owner)) return true;
  if (view_.peer(owner)->liveness != wire::Liveness::alive) return false;
  return std::ranges::any_of(view_.epoch->readers(partition), [&](NodeId other) {
    const PeerView* peer = view_.peer(other);
    return other != self_ && peer != nullptr && !is_lost(other) &&
           std::ranges::count(peer->meta.unreached, owner, &Unreached::node) == 0;
  });
}

bool QuorumMap::has_site_quorum(SiteQuorum sites, PartitionId partition) const {
  const Epoch& epoch = *view_.epoch;
  const Member* self = epoch.member(self_);
  bool has_asked = false;
  for (const Site& site : epoch.sites()) {
    if (sites == SiteQuorum::local && (self == nullptr || site.name != self->site)) continue;
    unsigned owners = 0;
    unsigned answering = 0;
    for (const NodeId owner : epoch.readers(partition)) {
      if (epoch.member(owner)->site != site.name) continue;
      ++owners;
      if (may_answer(owner, partition)) ++answering;
    }
    if (owners > 0 && 2 * answering <= owners) return false;
    has_asked = has_asked || owners > 0;
  }
  return has_asked || has_quorum({.kind = BucketKind::linearizable}, partition, Use::read);
}

bool QuorumMap::has_quorum(const Bucket& bucket, PartitionId partition, Use use) const {
  const Epoch& epoch = *view_.epoch;
  const auto owners = epoch.readers(partition);
  auto answering =
      std::ranges::count_if(owners, [&](NodeId owner) { return may_answer(owner, partition); });
  if (answering == std::ssize(owners)) return true;
  if (bucket.is_linearizable()) return 2 * answering > std::ssize(owners);
  if (bucket.has_site_quorums()) {
    return has_site_quorum(use == Use::read ? bucket.r_sites : bucket.w_sites, partition);
  }
  if (bucket.sloppy) {
    answering += std::ranges::count_if(epoch.members(), [&](const Member& member) {
      return !member.is_witness && !is_lost(member.id) &&
             std::ranges::count(owners, member.id) == 0;
    });
  }
  const auto needed = use == Use::read ? &Bucket::r : &Bucket::w;
  return answering >= bucket.*needed || answering >= transition::among_new(epoch, bucket).*needed;
}

bool QuorumMap::may_be_removed() const {
  const Epoch& epoch = *view_.epoch;
  const auto may_run_apart = [this](NodeId node) {
    return is_lost(node) && view_.peer(node)->liveness != wire::Liveness::left;
  };
  const auto holders = std::ranges::count_if(epoch.members(), [&](const Member& member) {
    return !member.is_witness && may_run_apart(member.id);
  });
  return holders >= std::ptrdiff_t{epoch.replicas()} &&
         2 * std::ranges::count_if(epoch.voters(), may_run_apart) > std::ssize(epoch.voters());
}

bool QuorumMap::serves(const Bucket& bucket) const {
  if (lost_.empty()) return true;
  const Epoch& epoch = *view_.epoch;
  int surplus = 0;  // of reached members over lost ones
  for (const Member& member : epoch.members()) {
    if (!member.is_witness) surplus += is_lost(member.id) ? -1 : 1;
  }
  std::uint32_t lacking = surplus >= 0 ? 1 : epoch.partitions() / 2;
  for (PartitionId at{0}; at.value < epoch.partitions() && lacking > 0; ++at.value) {
    if (has_quorum(bucket, at, Use::read) && has_quorum(bucket, at, Use::write)) --lacking;
  }
  return lacking == 0;
}

}  // namespace coterie::service
