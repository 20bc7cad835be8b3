#include "node/service/quorum_watch.h"

#include <algorithm>
#include <utility>

#include "node/service/local_client_limits.h"

namespace coterie::service {

void QuorumWatch::set_view(std::shared_ptr<const RingView> view) {
  view_ = std::move(view);
  fresh_until_ = Instant::min();
  served_.clear();
  if (has_met_quorum_) return;
  std::vector<NodeId> absent;
  for (const PeerView& peer : view_->peers) {
    if (peer.liveness != wire::Liveness::alive) absent.push_back(peer.node);
  }
  has_met_quorum_ = serves(Audience::everybody, absent);
}

const std::vector<NodeId>& QuorumWatch::lost(Instant now) const {
  if (now < fresh_until_) return lost_;
  fresh_until_ = now + limits::quorum_look;
  auto lost = links_.lost_nodes();
  std::erase(lost, self_);
  if (lost != lost_) served_.clear();
  return lost_ = std::move(lost);
}

Standing QuorumWatch::standing(Audience audience) const {
  const auto& nodes = lost(clock_.now());
  const auto [served, is_new] = served_.try_emplace(audience);
  if (is_new) served->second = serves(audience, nodes);
  if (!served->second) return Standing::cut_off;
  if (!has_met_quorum_) return Standing::starting;
  return is_stopping_ ? Standing::stopping : Standing::serving;
}

/// Majorities are always enough, because a bucket that needs more fails at other nodes too.
bool QuorumWatch::serves(Audience audience, const std::vector<NodeId>& lost) const {
  const QuorumMap map(*view_, self_, lost);
  if (map.serves({.kind = BucketKind::linearizable})) return true;
  return std::ranges::any_of(view_->epoch->buckets(), [&](const Bucket& bucket) {
    const bool matters =
        audience == Audience::everybody || (audience == Audience::redis && bucket.redis_database);
    return matters && (bucket.sloppy || bucket.is_local()) && map.serves(bucket);
  });
}

}  // namespace coterie::service
