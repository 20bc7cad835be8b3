#include "node/peers/peer_links.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/wire/feature_bits.h"

namespace coterie {
namespace {

constexpr auto back_off_least = std::chrono::milliseconds(50);
constexpr auto back_off_most = std::chrono::seconds(2);
/// How long a connection may be silent before it is closed and opened again.
/// - `silence_of_dead` applies if gossip reports the node as dead.
/// - `silence_of_asked` applies if a request is unanswered. It is the longer limit, because a slow
///   disk must not look like a lost connection.
constexpr auto silence_of_dead = std::chrono::seconds(1);
constexpr auto silence_of_asked = std::chrono::seconds(3);
/// How long a connection may stay open after the peer has announced that it is shutting down. The
/// peer normally closes the connection sooner.
constexpr Duration parting = 2 * Duration(limits::drain_most);

}  // namespace

void PeerLinks::set_view(std::shared_ptr<const RingView> view) {
  for (auto& [target, link] : links_) {
    const auto* before = view_ == nullptr ? nullptr : view_->peer(target.node);
    const auto* after = view->peer(target.node);
    const bool is_removed = after != nullptr && after->is_removed;
    const bool has_moved =
        before != nullptr && after != nullptr && before->meta.peer != after->meta.peer;
    if ((is_removed || has_moved) && link.connection.value != 0) give_up(target, link);
    if (after == nullptr || after->liveness != wire::Liveness::alive) continue;
    if (before == nullptr || before->liveness != wire::Liveness::alive || *before != *after) {
      const bool was_dead = before == nullptr || before->liveness == wire::Liveness::dead;
      if (was_dead && is_silent(link, true)) give_up(target, link);
      link.retry_at = clock_.now();
      link.losses = 0;
    }
  }
  view_ = std::move(view);
  peers_.clear();
  for (const PeerView& seen : view_->peers) {
    const auto liveness = seen.liveness;
    peers_.push_back(
        {.node = seen.node,
         .is_alive = liveness == wire::Liveness::alive,
         .is_dead = liveness == wire::Liveness::dead || liveness == wire::Liveness::left,
         .has_address = seen.meta.peer.port != 0 && !seen.is_removed,
         .takes_large_frames = (seen.meta.features & wire::large_frames_feature) != 0,
         .shards = seen.meta.shards,
         .links = {}});
  }
  for (const auto& [target, link] : links_)
    static_cast<void>(this->link(peer(target.node), target));
}

const PeerLinks::Peer* PeerLinks::peer(NodeId node) const {
  const auto found = std::ranges::lower_bound(peers_, node, {}, &Peer::node);
  return found == peers_.end() || found->node != node ? nullptr : &*found;
}

/// Returns the link to the shard `target`, and creates the link if necessary. `known` is the target
/// node's entry in peers_, which caches its links, or null if the node has no entry.
PeerLinks::Link& PeerLinks::link(const Peer* known, const Target& target) {
  const std::size_t shard = target.shard.value;
  if (known != nullptr && shard < known->links.size() && known->links[shard] != nullptr) {
    return *known->links[shard];
  }
  Link& made = links_[target];
  if (known != nullptr) {
    auto& links = peers_[static_cast<std::size_t>(known - peers_.data())].links;
    if (links.size() <= shard) links.resize(shard + 1);
    links[shard] = &made;
  }
  return made;
}

bool PeerLinks::send(const Target& to, Bytes frame) {
  const Peer* known = peer(to.node);
  // The receiver of an oversized frame would close the connection, and all other requests on that
  // connection would fail.
  const bool takes_large = known != nullptr && known->takes_large_frames;
  if (frame.size() > (takes_large ? wire::large_frame_bytes : limits::frame_bytes)) return false;
  Link& link = this->link(known, to);
  const bool dead = known == nullptr || known->is_dead;
  if (has_ended(to, link, dead) || link.leaves_by) return false;
  if (link.connection.value == 0) {
    if (known == nullptr || !known->has_address || clock_.now() < link.retry_at) return false;
    link.connection = transport_->dial(view_->peer(to.node)->meta.peer, hello_(to.shard));
    targets_[link.connection] = {.target = to, .link = &link};
    link.heard_at = clock_.now();
  }
  // A dead node may never accept the connection, so frames queued for it would pile up in memory.
  if (dead && !link.is_open) return false;
  if (!link.unheard_since) link.unheard_since = clock_.now();
  return transport_->send(link.connection, std::move(frame));
}

bool PeerLinks::can_send(const Target& to) {
  const Peer* known = peer(to.node);
  if (known == nullptr) return false;
  Link& link = this->link(known, to);
  if (has_ended(to, link, known->is_dead) || link.leaves_by) return false;
  if (link.is_open) return true;
  if (known->is_dead) return false;
  return link.connection.value != 0 || (known->has_address && clock_.now() >= link.retry_at);
}

bool PeerLinks::is_alive(NodeId node) const {
  const Peer* known = peer(node);
  return known != nullptr && known->is_alive;
}

bool PeerLinks::is_reachable(NodeId node) const {
  const Peer* known = peer(node);
  if (known == nullptr || !known->has_address) return false;
  if (known->is_dead) return is_connected(*known);
  return std::ranges::none_of(known->links, [this](const Link* link) {
    if (link == nullptr) return false;
    return link->leaves_by || (link->connection.value == 0 && clock_.now() < link->retry_at);
  });
}

bool PeerLinks::is_connected(const Peer& peer) {
  return std::ranges::any_of(peer.links, [](const Link* link) {
    return link != nullptr && link->is_open && !link->leaves_by;
  });
}

bool PeerLinks::is_connected(NodeId node) const {
  if (const Peer* known = peer(node)) return is_connected(*known);
  const auto first = links_.lower_bound({.node = node, .shard = ShardIndex{0}});
  for (auto at = first; at != links_.end() && at->first.node == node; ++at) {
    if (at->second.is_open && !at->second.leaves_by) return true;
  }
  return false;
}

std::optional<PeerLinks::Target> PeerLinks::shard_of(NodeId node, PartitionId partition) const {
  const Peer* known = peer(node);
  if (known == nullptr || known->shards == 0) return std::nullopt;
  return Target{.node = node,
                .shard = ShardIndex{static_cast<std::uint16_t>(partition.value % known->shards)}};
}

std::optional<PeerLinks::Target> PeerLinks::target_of(ConnectionId connection) const {
  const auto found = targets_.find(connection);
  return found == targets_.end() ? std::nullopt : std::optional(found->second.target);
}

void PeerLinks::on_open(ConnectionId connection, const wire::Hello& theirs) {
  const auto found = targets_.find(connection);
  if (found == targets_.end()) return;
  // If a different node answers at the target's address, close the connection. Gossip will report
  // the target's new address.
  if (theirs.node != found->second.target.node) {
    transport_->close(connection);
    on_closed(connection);
    return;
  }
  Link& link = *found->second.link;
  link.losses = 0;
  link.is_open = true;
  transport_->limit_frames(connection, wire::large_frame_bytes);
  on_heard(connection);
}

std::optional<NodeId> PeerLinks::on_heard(ConnectionId connection) {
  const auto found = targets_.find(connection);
  if (found == targets_.end()) return std::nullopt;
  Link& link = *found->second.link;
  link.heard_at = clock_.now();
  link.unheard_since.reset();
  return found->second.target.node;
}

void PeerLinks::on_go_away(ConnectionId connection) {
  const auto found = targets_.find(connection);
  if (found == targets_.end()) return;
  found->second.link->leaves_by = clock_.now() + parting;
}

void PeerLinks::on_closed(ConnectionId connection) {
  const auto found = targets_.find(connection);
  if (found == targets_.end()) return;
  const Dialled lost = found->second;
  targets_.erase(found);
  lose(lost.target, *lost.link);
}

bool PeerLinks::is_silent(const Link& link, bool dead) const {
  if (link.connection.value == 0) return false;
  const Instant now = clock_.now();
  if (dead && now - link.heard_at > silence_of_dead) return true;
  return link.unheard_since && now - *link.unheard_since > silence_of_asked;
}

/// Closes a connection that has been silent for too long, or that is still open long after the peer
/// announced its shutdown. Returns true if the connection was closed.
bool PeerLinks::has_ended(const Target& target, Link& link, bool dead) {
  const bool has_left = link.leaves_by && clock_.now() >= *link.leaves_by;
  if (!has_left && !is_silent(link, dead)) return false;
  give_up(target, link);
  return true;
}

void PeerLinks::give_up(const Target& target, Link& link) {
  transport_->close(link.connection);
  targets_.erase(link.connection);
  lose(target, link);
}

void PeerLinks::lose(const Target& target, Link& link) {
  link.connection = {};
  link.is_open = false;
  link.leaves_by.reset();
  link.unheard_since.reset();
  const auto doubled = back_off_least * (1U << std::min(link.losses, 6U));
  const Duration most = std::min<Duration>(doubled, back_off_most);
  ++link.losses;
  link.retry_at = clock_.now() + most / 2 +
                  Duration{static_cast<std::int64_t>(
                      random_.below(static_cast<std::uint64_t>(most.count() / 2)))};
  lost_.push_back(target);
}

}  // namespace coterie
