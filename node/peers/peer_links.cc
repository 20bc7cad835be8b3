#include "node/peers/peer_links.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "base/wire/stretched.h"
#include "node/common/copy_health.h"
#include "ring/sites.h"

namespace coterie {
namespace {

constexpr Backoff link_backoff{std::chrono::milliseconds(50), std::chrono::seconds(2)};
/// How long a connection may be silent before it is closed and opened again.
/// - `silence_of_dead` applies if gossip reports the node as dead.
/// - `silence_of_asked` applies if a request is unanswered. It is the longer limit, because a slow
///   disk must not look like a lost connection.
constexpr auto silence_of_dead = std::chrono::seconds(1);
constexpr Duration silence_of_asked = std::chrono::seconds(3);
/// How long a connection may stay open after the peer has announced that it is shutting down. The
/// peer normally closes the connection sooner.
constexpr Duration parting = 2 * Duration(limits::drain_most);

/// A link is probed if an answer is due and nothing has arrived for this long.
constexpr Duration probe_after = std::chrono::milliseconds(50);
/// A link is silent if a probe or a hello gets no answer for three round trips, but at least for
/// this long. TCP needs 200 ms to send a lost packet again.
constexpr Duration probe_patience = std::chrono::milliseconds(250);
/// An answer gets this much more time for each byte that was sent before (about 60 MB per second).
constexpr Duration patience_a_byte = std::chrono::nanoseconds(16);
/// The shortest time between two looks at the links. The loop reads its sockets in between.
constexpr Duration look_pause = std::chrono::milliseconds(10);
/// The longest pause between two attempts to open a doubted link in the background.
constexpr Duration trial_pause = std::chrono::seconds(1);
/// A link without requests is probed after `idle_probe_after`. If no request has closed a silent
/// link, it is closed after `idle_silence`.
constexpr Duration idle_probe_after = std::chrono::seconds(3);
constexpr Duration idle_silence = std::chrono::seconds(10);
/// At most this many busy links are probed in a second, to measure their round trips.
constexpr std::size_t busy_probes_most = 4;
/// A node counts as unreached after its link has failed for this long. Gossip normally suspects a
/// node that is down sooner.
constexpr Duration unreached_after = std::chrono::seconds(2);
/// A node counts as lost after this long. A quick restart or a false suspicion is over sooner.
constexpr Duration lost_after = std::chrono::milliseconds(1500);

/// Returns true if the node should answer on its peer port. A restarting member refuses
/// connections, and announces all its copies as unsure.
bool should_answer(const PeerView* peer) {
  return peer != nullptr && peer->liveness == wire::Liveness::alive &&
         peer->meta.unsure != all_partitions;
}

}  // namespace

void PeerLinks::set_view(std::shared_ptr<const RingView> view) {
  for (auto& [target, link] : links_) {
    const auto* before = view_ == nullptr ? nullptr : view_->peer(target.node);
    const auto* after = view->peer(target.node);
    const bool is_removed = after != nullptr && after->is_removed;
    const bool has_moved =
        before != nullptr && after != nullptr && before->meta.peer != after->meta.peer;
    if ((is_removed || has_moved) && link.connection.value != 0) give_up(link);
    if (after == nullptr || after->liveness != wire::Liveness::alive) continue;
    if (link.failing_since && (!should_answer(before) || before->meta.run != after->meta.run)) {
      link.failing_since = clock_.now();
    }
    if (before == nullptr || before->liveness != wire::Liveness::alive || *before != *after) {
      const bool was_dead = before == nullptr || before->liveness == wire::Liveness::dead;
      if (was_dead && has_lapsed(link, true)) give_up(link);
      link.retry_at = link.trial_at = clock_.now();
      link.losses = 0;
      if (link.is_doubted) look_by(link.trial_at);
    }
  }
  view_ = std::move(view);
  slow_ = avoided_nodes(*view_);
  std::vector<Peer> peers;
  for (const PeerView& seen : view_->peers) {
    const auto liveness = seen.liveness;
    peers.push_back(
        {.node = seen.node,
         .is_alive = liveness == wire::Liveness::alive,
         .is_dead = liveness == wire::Liveness::dead || liveness == wire::Liveness::left,
         .has_address = seen.meta.peer.port != 0 && !seen.is_removed,
         .takes_large_frames = (seen.meta.features & wire::large_frames_feature) != 0,
         .shards = seen.meta.shards,
         .links = {}});
    if (peers.back().is_alive) continue;
    const Peer* before = peer(seen.node);
    peers.back().absent_since =
        before == nullptr || before->is_alive ? clock_.now() : before->absent_since;
  }
  peers_ = std::move(peers);
  peers_by_id_ = {};
  for (const Peer& known : peers_) peers_by_id_[known.node] = &known;
  for (const auto& [target, link] : links_)
    static_cast<void>(this->link(peer(target.node), target));
}

const PeerLinks::Peer* PeerLinks::peer(NodeId node) const {
  return peers_by_id_.get(node);
}

/// Returns the link to the shard `target`, and creates the link if necessary. `known` is the target
/// node's entry in peers_, which caches its links, or null if the node has no entry.
PeerLinks::Link& PeerLinks::link(const Peer* known, const Target& target) {
  const std::size_t shard = target.shard.value;
  if (known != nullptr && shard < known->links.size() && known->links[shard] != nullptr) {
    return *known->links[shard];
  }
  return make_link(known, target);
}

PeerLinks::Link& PeerLinks::make_link(const Peer* known, const Target& target) {
  const std::size_t shard = target.shard.value;
  Link& made = links_[target];
  made.target = target;
  if (known != nullptr) {
    auto& links = peers_[static_cast<std::size_t>(known - peers_.data())].links;
    if (links.size() <= shard) links.resize(shard + 1);
    links[shard] = &made;
  }
  return made;
}

const PeerLinks::Link* PeerLinks::find(const Target& target) const {
  const Peer* known = peer(target.node);
  const std::size_t shard = target.shard.value;
  return known != nullptr && shard < known->links.size() ? known->links[shard] : nullptr;
}

bool PeerLinks::send(const Target& to, Bytes&& frame, std::size_t answers) {
  const Peer* known = peer(to.node);
  // The receiver of an oversized frame would close the connection, and all other requests on that
  // connection would fail.
  const bool takes_large = known != nullptr && known->takes_large_frames;
  if (frame.size() > (takes_large ? wire::large_frame_bytes : limits::frame_bytes)) return false;
  Link& link = this->link(known, to);
  const bool dead = known == nullptr || known->is_dead;
  if (has_ended(link, dead) || link.leaves_by) return false;
  if (link.connection.value == 0) {
    if (known == nullptr || !known->has_address || clock_.now() < link.retry_at) return false;
    dial(link);
  }
  link.is_trial = false;
  link.is_used = true;
  // A dead node may never accept the connection, so frames queued for it would pile up in memory.
  if (dead && !link.is_open) return false;
  if (!link.unheard_since) {
    link.unheard_since = clock_.now();
    look_by(*link.unheard_since + probe_after);
  }
  if (transport_->queued_bytes(link.connection) > queue_bytes_) return false;
  link.unanswered += static_cast<std::uint32_t>(answers);
  if (link.watch == Link::Watch::calm) link.unheard_bytes += frame.size();
  return transport_->send(link.connection, std::move(frame));
}

void PeerLinks::dial(Link& link) {
  link.connection =
      transport_->dial(view_->peer(link.target.node)->meta.peer, hello_(link.target.shard));
  dialled_[link.connection] = &link;
  link.heard_at = link.probed_at = clock_.now();
  if (link.watch != Link::Watch::silent) link.watch = Link::Watch::probed;
  look_by(link.probed_at + stretched(probe_patience));
}

/// Asks for the ring, because every release answers that request without any delay.
void PeerLinks::probe(Link& link) {
  link.watch = Link::Watch::probed;
  link.probed_at = clock_.now();
  if (!link.unheard_since) link.unheard_since = link.probed_at;
  link.unheard_bytes = std::max(link.unheard_bytes, transport_->queued_bytes(link.connection));
  // A peer drops expired requests without an answer, so begin to count anew.
  link.unanswered = 1;
  look_by(link.probed_at + stretched(probe_patience));
  // If the queue is full, the answers to the queued requests show whether the peer is running.
  Bytes frame = wire::encode(wire::RingRequest{.have = view_->epoch->number()}, {});
  if (!transport_->send(link.connection, std::move(frame))) return;
  link.probes.push_back(link.probed_at);
  paces_.on_probe(link.target.node,
                  {.shard = link.target.shard,
                   .sent = link.probed_at,
                   .allowance = patience_a_byte * static_cast<std::int64_t>(link.unheard_bytes)});
}

/// Probes one link to the node. If the node was never contacted, opens a link for the next time.
void PeerLinks::measure(NodeId node) {
  const Peer* known = peer(node);
  if (known == nullptr) return;
  const auto was_dialled = [](const Link* each) {
    return each != nullptr && (each->connection.value != 0 || each->is_doubted);
  };
  if (std::ranges::none_of(known->links, was_dialled) && known->is_alive && known->has_address) {
    Link& first = link(known, {.node = node, .shard = ShardIndex{0}});
    dial(first);
    first.is_trial = true;
  }
  Link* oldest = nullptr;
  for (Link* each : known->links) {
    if (each == nullptr || !each->may_be_probed()) continue;
    if (oldest == nullptr || each->probed_at < oldest->probed_at) oldest = each;
  }
  if (oldest != nullptr) probe(*oldest);
}

/// A link on which answers keep arriving needs no other probes, however late those answers are.
void PeerLinks::measure_busy() {
  std::vector<Link*> busy;
  for (auto& [target, link] : links_) {
    if (std::exchange(link.is_used, false) && link.may_be_probed()) busy.push_back(&link);
  }
  std::ranges::stable_sort(busy, {}, &Link::probed_at);
  std::size_t probes = 0;
  for (Link* link : busy) {
    if (!paces_.is_unmeasured(link->target.node, clock_.now())) continue;
    probe(*link);
    if (++probes == busy_probes_most) return;
  }
}

void PeerLinks::hear(Link& link) {
  link.heard_at = clock_.now();
  link.unheard_since.reset();
  link.unheard_bytes = 0;
  link.watch = Link::Watch::calm;
  link.is_doubted = false;
  link.failing_since.reset();
}

/// Returns true if more of a frame has arrived since the last call. A large frame can take seconds,
/// and the answer to a probe would wait behind it.
bool PeerLinks::hear_part_of_frame(Link& link) {
  const std::size_t bytes = link.is_open ? transport_->arriving_bytes(link.connection) : 0;
  if (bytes <= std::exchange(link.arriving_bytes, bytes)) return false;
  hear(link);
  paces_.excuse(link.target.node, link.target.shard);
  link.unanswered = std::max(link.unanswered, 1U);
  look_by(link.heard_at + probe_after);
  return true;
}

/// Returns the time at which look() must take the link's next step.
Instant PeerLinks::due(const Link& link) const {
  if (link.connection.value == 0) {
    const Peer* known = link.is_doubted ? peer(link.target.node) : nullptr;
    const bool may_dial = known != nullptr && known->is_alive && known->has_address;
    return may_dial ? std::max(link.retry_at, link.trial_at) : Instant::max();
  }
  if (link.watch == Link::Watch::silent) return Instant::max();
  if (link.watch != Link::Watch::calm) {
    return link.probed_at + std::max(stretched(probe_patience), 3 * link.round_trip) +
           patience_a_byte * static_cast<std::int64_t>(link.unheard_bytes);
  }
  if (link.is_doubted) return link.heard_at;
  if (link.unanswered == 0) return Instant::max();
  return link.unheard_since.value_or(link.heard_at) + probe_after + link.round_trip;
}

std::vector<PeerLinks::Silence> PeerLinks::look() {
  const Instant now = clock_.now();
  std::vector<Silence> silences;
  next_look_ = Instant::max();
  for (auto& [target, link] : links_) {
    if (const Instant when = due(link); when > now) {
      look_by(when);
    } else if (link.connection.value == 0) {
      dial(link);
      link.is_trial = true;
    } else if (hear_part_of_frame(link)) {
      continue;
    } else if (link.watch == Link::Watch::calm) {
      probe(link);
    } else if (link.watch == Link::Watch::probed) {
      // This shard may have been busy or stopped itself. Read the sockets before judging the peer.
      link.watch = Link::Watch::overdue;
      look_by(now);
    } else {
      silences.push_back({.target = target, .is_news = !link.is_doubted});
      link.watch = Link::Watch::silent;
      link.is_doubted = true;
      if (!link.failing_since) link.failing_since = now;
    }
  }
  for (const NodeId node : paces_.look(now)) measure(node);
  next_look_ = std::max(next_look_, now + look_pause);
  return silences;
}

void PeerLinks::look_at_idle() {
  const Instant now = clock_.now();
  Link* quietest = nullptr;
  Link* slow = nullptr;
  for (auto& [target, link] : links_) {
    if (!link.is_open || hear_part_of_frame(link)) continue;
    if (link.watch == Link::Watch::silent && now - link.probed_at > stretched(idle_silence)) {
      give_up(link);
    } else if (link.watch == Link::Watch::calm) {
      if (quietest == nullptr || link.heard_at < quietest->heard_at) quietest = &link;
      if (link.round_trip > probe_after && (slow == nullptr || link.probed_at < slow->probed_at))
        slow = &link;
    }
  }
  // A busy link needs no probes, so it would keep the long round trip of an overload for ever.
  if (slow != nullptr && now - slow->probed_at > idle_probe_after) probe(*slow);
  if (quietest != nullptr && quietest != slow && now - quietest->heard_at > idle_probe_after)
    probe(*quietest);
  measure_busy();
  look_at_absent();
}

/// Does what requests would do, because a node without a quorum sends none: finds out whether the
/// links to a suspect still work, and renews those to a lost node.
void PeerLinks::look_at_absent() {
  const std::vector<NodeId> lost = lost_nodes();
  for (const Peer& known : peers_) {
    const bool is_lost = std::ranges::binary_search(lost, known.node);
    for (Link* link : known.links) {
      if (link == nullptr || (is_lost && has_ended(*link, known.is_dead))) continue;
      if (!known.is_alive && link->may_be_probed()) probe(*link);
    }
  }
}

void PeerLinks::look_at_sites(NodeId self) {
  const Epoch& epoch = *view_->epoch;
  for (const Site& site : epoch.sites()) {
    std::vector<NodeId> nodes;
    for (const Member& member : epoch.members()) {
      if (member.site == site.name && are_apart(epoch, self, member.id) &&
          should_answer(view_->peer(member.id)))
        nodes.push_back(member.id);
    }
    if (!nodes.empty()) look_at_site(nodes);
  }
}

void PeerLinks::look_at_site(const std::vector<NodeId>& nodes) {
  std::vector<Link*> calm;  // one link for each node that has such a link
  std::vector<NodeId> others;
  bool is_failing = false;
  for (const NodeId node : nodes) {
    Link* found = nullptr;
    for (Link* link : peer(node)->links) {
      if (link == nullptr) continue;
      if (link->is_open && clock_.now() - link->heard_at <= idle_probe_after) return;
      is_failing = is_failing || link->failing_since;
      if (link->is_open && link->watch == Link::Watch::calm) found = link;
    }
    if (found != nullptr) calm.push_back(found);
    if (found == nullptr) others.push_back(node);
  }
  if (is_failing) {
    for (Link* link : calm) probe(*link);
    for (const NodeId node : others) doubt(node);
  } else if (!calm.empty()) {
    probe(*calm.front());
  } else {
    doubt(others[static_cast<std::size_t>(random_.below(others.size()))]);
  }
}

void PeerLinks::expect_answer(const Target& from) {
  Link& link = this->link(peer(from.node), from);
  link.unanswered = std::max(link.unanswered, 1U);
  look_by(due(link));
}

void PeerLinks::doubt(NodeId node) {
  const Peer* known = peer(node);
  if (known == nullptr) return;
  const Instant now = clock_.now();
  for (std::uint16_t shard = 0; shard < known->shards; ++shard) {
    Link& link = this->link(known, {.node = node, .shard = ShardIndex{shard}});
    if (!link.is_open || now - link.heard_at > probe_after) link.is_doubted = true;
  }
  look_by(now);
}

ConnectionId PeerLinks::connection_to(const Target& target) const {
  const Link* link = find(target);
  return link != nullptr ? link->connection : ConnectionId{};
}

bool PeerLinks::has_never_opened(const Target& target, ConnectionId connection) const {
  const Link* link = find(target);
  return link != nullptr && connection.value != 0 && link->never_opened == connection;
}

bool PeerLinks::is_doubted(const Target& target) const {
  const Link* link = find(target);
  return link != nullptr && link->is_doubted;
}

bool PeerLinks::is_silent(const Target& target) const {
  const Link* link = find(target);
  return link != nullptr && link->watch == Link::Watch::silent;
}

bool PeerLinks::is_long(const Target& target) const {
  const Link* link = find(target);
  return link != nullptr && link->round_trip > probe_after;
}

std::vector<Unreached> PeerLinks::unreached() const {
  const Instant now = clock_.now();
  std::vector<Unreached> out;
  for (const auto& [target, link] : links_) {
    if (!link.failing_since || now - *link.failing_since < unreached_after) continue;
    if (!out.empty() && out.back().node == target.node) continue;
    if (!should_answer(view_->peer(target.node))) continue;
    out.push_back({.node = target.node, .is_silent = link.watch == Link::Watch::silent});
  }
  return out;
}

std::vector<NodeId> PeerLinks::lost_nodes() const {
  const Instant latest = clock_.now() - lost_after;
  std::vector<NodeId> out;
  for (const Peer& known : peers_) {
    Instant since = known.absent_since.value_or(Instant::max());
    bool answers = false;
    for (const Link* link : known.links) {
      if (link == nullptr) continue;
      answers = answers || (link->is_open && !link->is_doubted);
      since = std::min(since, link->failing_since.value_or(Instant::max()));
    }
    if (!answers && since <= latest) out.push_back(known.node);
  }
  return out;
}

bool PeerLinks::can_send(const Target& to) {
  const Peer* known = peer(to.node);
  return known != nullptr && can_send(*known, link(known, to));
}

bool PeerLinks::can_send(const Peer& known, Link& link) {
  if (has_ended(link, known.is_dead) || link.leaves_by) return false;
  if (link.is_open) return true;
  if (known.is_dead) return false;
  return link.connection.value != 0 || (known.has_address && clock_.now() >= link.retry_at);
}

PeerLinks::Health PeerLinks::health_of(NodeId node, PartitionId partition) {
  const Peer* known = peer(node);
  if (known == nullptr || known->shards == 0) return {};
  const ShardIndex shard{static_cast<std::uint16_t>(partition.value % known->shards)};
  Link& link = this->link(known, {.node = node, .shard = shard});
  // can_send() comes first, because it may close the link.
  return {.can_send = can_send(*known, link),
          .is_alive = known->is_alive,
          .is_connected = is_connected(*known),
          .is_doubted = link.is_doubted};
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
  const Link* link = link_of(connection);
  return link == nullptr ? std::nullopt : std::optional(link->target);
}

void PeerLinks::on_open(ConnectionId connection, const wire::Hello& theirs) {
  Link* link = link_of(connection);
  if (link == nullptr) return;
  // If a different node answers at the target's address, close the connection. Gossip will report
  // the target's new address.
  if (theirs.node != link->target.node) {
    transport_->close(connection);
    return on_closed(connection);
  }
  link->losses = 0;
  link->is_open = true;
  link->is_trial = false;
  transport_->limit_frames(connection, wire::large_frame_bytes);
  ++link->unanswered;  // for the hello
  on_heard(connection);
}

std::optional<NodeId> PeerLinks::on_heard(ConnectionId connection) {
  Link* link = link_of(connection);
  if (link == nullptr) return std::nullopt;
  hear(*link);
  link->arriving_bytes = 0;
  if (link->unanswered > 0) --link->unanswered;
  if (link->unanswered > 0) look_by(link->heard_at + probe_after);
  return link->target.node;
}

void PeerLinks::on_probe_answered(ConnectionId connection) {
  Link* link = link_of(connection);
  if (link == nullptr) return;
  // Forget old probes, or one lost answer would pair every later answer with the wrong probe.
  const Instant now = clock_.now();
  std::erase_if(link->probes,
                [now](Instant sent) { return now - sent > stretched(silence_of_asked); });
  if (link->probes.empty()) return;
  const Duration took = std::min(now - link->probes.front(), stretched(silence_of_asked) / 4);
  paces_.on_answer(link->target.node, {.shard = link->target.shard, .sent = link->probes.front()},
                   now);
  link->probes.erase(link->probes.begin());
  link->round_trip = std::min(took, std::exchange(link->last_round_trip, took));
  // A second probe shows whether the link has become slower, or the peer has only paused.
  if (took > link->round_trip + probe_after) probe(*link);
}

void PeerLinks::on_go_away(ConnectionId connection) {
  Link* link = link_of(connection);
  if (link == nullptr) return;
  link->leaves_by = clock_.now() + parting;
}

void PeerLinks::on_closed(ConnectionId connection) {
  Link* link = link_of(connection);
  if (link == nullptr) return;
  dialled_.erase(connection);
  lose(*link);
}

bool PeerLinks::has_lapsed(const Link& link, bool dead) const {
  if (link.connection.value == 0 || (!dead && !link.unheard_since)) return false;
  const Instant now = clock_.now();
  if (dead && now - link.heard_at > silence_of_dead) return true;
  const Duration sending = patience_a_byte * static_cast<std::int64_t>(link.unheard_bytes);
  return link.unheard_since && now - *link.unheard_since > stretched(silence_of_asked) + sending;
}

/// Closes a connection that has been silent for too long, or that is still open long after the peer
/// announced its shutdown. Returns true if the connection was closed.
bool PeerLinks::has_ended(Link& link, bool dead) {
  const bool has_left = link.leaves_by && clock_.now() >= *link.leaves_by;
  if (!has_left && (!has_lapsed(link, dead) || hear_part_of_frame(link))) return false;
  give_up(link);
  return true;
}

void PeerLinks::give_up(Link& link) {
  transport_->close(link.connection);
  dialled_.erase(link.connection);
  lose(link);
}

void PeerLinks::lose(Link& link) {
  if (!link.is_open) link.never_opened = link.connection;
  link.connection = {};
  link.is_open = false;
  link.leaves_by.reset();
  link.unheard_since.reset();
  link.unheard_bytes = 0;
  link.unanswered = 0;
  link.probes.clear();
  paces_.excuse(link.target.node, link.target.shard);
  const Instant now = clock_.now();
  // If the peer has refused or closed the connection in time, the link is not silent any more.
  if (now - link.probed_at < stretched(probe_patience)) link.watch = Link::Watch::calm;
  link.is_doubted = true;
  if (!link.failing_since) link.failing_since = now;
  const auto after = [&](Duration most) {
    const auto half = static_cast<std::uint64_t>(most.count() / 2);
    return now + Duration{static_cast<std::int64_t>(half + random_.below(half))};
  };
  // A failed attempt in the background does not delay the next request that needs the link.
  if (std::exchange(link.is_trial, false)) {
    link.trial_at = after(trial_pause);
  } else {
    link.retry_at = after(link_backoff.doubled(link.losses++));
  }
  look_by(due(link));
  lost_.push_back(link.target);
}

}  // namespace coterie
