#include "node/peers/paces.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <string_view>

#include "ring/sites.h"

namespace coterie {
namespace {

/// A single probe is never late before this time. TCP needs 200 ms to send a lost packet again.
constexpr Duration pace_late_after = std::chrono::milliseconds(250);
/// Within a site, this shorter time applies once `pace_steady_from` probes in a row have exceeded
/// it. A transaction and its rivals need about ten round trips, which must stay below a second.
constexpr Duration pace_steadily_late_after = std::chrono::milliseconds(90);
constexpr unsigned pace_steady_from = 2;
/// A late probe has waited this many times as long as any recent probe of a reference, and as any
/// recent pause of this shard.
constexpr int pace_factor = 3;
/// A round trip is recent for one or two such periods. No probe is awaited for longer than one.
constexpr Duration pace_period = std::chrono::seconds(3);
constexpr std::size_t pace_references = 5;
/// A node counts as slow for this long after a late probe, which bridges the gaps of a stutter.
constexpr Duration pace_memory = std::chrono::seconds(10);
/// The slowness is lasting after this many late probes.
constexpr unsigned pace_lasting_from = 3;
/// The shortest pause between the probes that only measure.
constexpr Duration pace_probe_pause = std::chrono::milliseconds(200);
/// A probe that may be late is judged this often.
constexpr Duration pace_look_pause = std::chrono::milliseconds(20);

/// Returns the nodes that are alone in their sites, if `self` is one of at least three. They have
/// no neighbours, so they judge each other as the nodes of one site do.
std::set<NodeId> lone_nodes_beside(const Epoch& epoch, NodeId self) {
  std::map<std::string_view, std::vector<NodeId>> sites;
  for (const Member& member : epoch.members()) {
    if (!member.is_witness) sites[member.site].push_back(member.id);
  }
  std::set<NodeId> out;
  for (const auto& [site, nodes] : sites) {
    if (nodes.size() == 1) out.insert(nodes.front());
  }
  if (out.size() < 3 || !out.contains(self)) out.clear();
  return out;
}

}  // namespace

void Paces::Longest::note(Duration time, Instant now) {
  if (now >= period_end) {
    times = {Duration{0}, lately(now)};
    period_end = now + pace_period;
  }
  times[0] = std::max(times[0], time);
}

Duration Paces::Longest::lately(Instant now) const {
  if (now < period_end) return std::max(times[0], times[1]);
  return now < period_end + pace_period ? times[0] : Duration{0};
}

Duration Paces::Pace::late_after() const {
  return long_trips >= pace_steady_from ? pace_steadily_late_after : pace_late_after;
}

void Paces::set_view(NodeId self, const RingView& view) {
  self_ = self;
  const auto before = findings();
  const auto slow = view.slow_nodes();
  const auto lone = lone_nodes_beside(*view.epoch, self);
  std::erase_if(paces_,
                [&](const auto& each) { return view.epoch->member(each.first) == nullptr; });
  for (const PeerView& peer : view.peers) {
    if (peer.node == self || view.epoch->member(peer.node) == nullptr) continue;
    Pace& pace = paces_[peer.node];
    if (pace.run != peer.meta.run) pace = Pace();
    pace.run = peer.meta.run;
    pace.is_in_site = !are_apart(*view.epoch, self, peer.node);
    pace.is_near = pace.is_in_site || lone.contains(peer.node);
    const bool was_alive = pace.is_alive;
    // A slow node suspects the healthy ones, so a suspicion says little here.
    pace.is_alive =
        peer.liveness == wire::Liveness::alive || peer.liveness == wire::Liveness::suspect;
    // The links to a node that seems dead are closed, so a very late node may answer no probe at
    // all.
    if (pace.is_alive && !was_alive && pace.times_late > 0) pace.is_revived = true;
    const auto report = std::ranges::find(slow, peer.node, &SlowNode::node);
    pace.reported = report == slow.end() ? std::nullopt : std::optional(*report);
  }
  has_news_ = has_news_ || findings() != before;
  has_new_view_ = has_news_ || !slow.empty();
}

void Paces::on_probe(NodeId node, const Probe& probe) {
  const auto found = paces_.find(node);
  if (found == paces_.end() || found->second.waiting) return;
  found->second.waiting = probe;
  found->second.probed_at = probe.sent;
  look_by(probe.sent + found->second.late_after());
}

void Paces::on_answer(NodeId node, const Probe& probe, Instant now) {
  const auto found = paces_.find(node);
  if (found == paces_.end()) return;
  Pace& pace = found->second;
  if (!pace.waiting || pace.waiting->shard != probe.shard || probe.sent < pace.waiting->sent)
    return;
  pace.round_trips.note(now - probe.sent, now);
  const bool is_long = now - probe.sent > pace_steadily_late_after + pace.waiting->allowance;
  pace.long_trips = is_long && pace.is_in_site ? pace.long_trips + 1 : 0;
  if (pace.long_trips > 0) look_by(now);
  pace.answered_probe = probe.sent;
  pace.was_last_late = std::exchange(pace.is_late, false);
  pace.waiting.reset();
}

void Paces::excuse(NodeId node, ShardIndex shard) {
  const auto found = paces_.find(node);
  if (found == paces_.end()) return;
  auto& waiting = found->second.waiting;
  if (waiting && waiting->shard == shard) waiting.reset();
}

std::vector<NodeId> Paces::look(Instant now) {
  std::vector<NodeId> to_probe;
  if (now < next_look()) return to_probe;
  has_new_view_ = false;
  if (next_look_ != Instant::max()) own_pauses_.note(now - next_look_, now);
  next_look_ = Instant::max();
  for (auto& [node, pace] : paces_) {
    if (pace.waiting && now >= pace.waiting->sent + pace_period) pace.waiting.reset();
    if (pace.waiting) look_by(pace.waiting->sent + pace_period);
    if (pace.waiting && pace.is_near && !pace.is_late) judge(node, pace, now, to_probe);
    if (!pace.waiting && pace.long_trips > 0 && pace.long_trips <= pace_steady_from) {
      to_probe.push_back(node);
    }
    if (std::exchange(pace.is_revived, false)) count_late(pace, now);
    if (pace.times_late > 0 && now >= pace.forgiven_at) {
      pace.times_late = 0;
      has_news_ = true;
    }
    if (pace.times_late > 0) look_by(pace.forgiven_at);
    if (pace.times_late > 0 || (pace.reported && pace.is_near)) watch(node, now, to_probe);
  }
  std::ranges::sort(to_probe);
  to_probe.erase(std::ranges::unique(to_probe).begin(), to_probe.end());
  return to_probe;
}

/// Returns live nodes of this site or, if there are none, of other sites. Each node takes those
/// that follow its own id, which spreads the probes.
std::vector<NodeId> Paces::references_for(NodeId node) const {
  std::vector<NodeId> out;
  for (const bool is_near : {true, false}) {
    auto at = paces_.upper_bound(self_);
    for (std::size_t i = 0; i < paces_.size() && out.size() < pace_references; ++i, ++at) {
      if (at == paces_.end()) at = paces_.begin();
      const Pace& pace = at->second;
      if (at->first != node && pace.is_alive && pace.is_near == is_near) out.push_back(at->first);
    }
    if (!out.empty()) break;
  }
  return out;
}

/// The time alone proves nothing: this shard may have been stopped, with the answer in its socket.
/// So a reference counts only if it has answered a probe that was sent after the time was up.
void Paces::judge(NodeId node, Pace& pace, Instant now, std::vector<NodeId>& to_probe) {
  const Instant since = pace.waiting->sent + pace.waiting->allowance;
  if (now < since + pace.late_after()) return look_by(since + pace.late_after());
  const auto references = references_for(node);
  std::size_t overtaken = 0;
  for (const NodeId id : references) {
    const Pace& other = paces_.at(id);
    const Duration usual = std::max(other.round_trips.lately(now), own_pauses_.lately(now));
    const Instant due = since + std::max(pace.late_after(), pace_factor * usual);
    if (other.answered_probe >= due) {
      ++overtaken;
    } else if (now >= due && !other.waiting) {
      to_probe.push_back(id);
    }
  }
  if (2 * overtaken <= references.size()) return look_by(now + pace_look_pause);
  pace.is_late = true;
  count_late(pace, now);
}

void Paces::count_late(Pace& pace, Instant now) {
  pace.forgiven_at = now + pace_memory;
  if (pace.times_late == pace_lasting_from) return;
  ++pace.times_late;
  has_news_ = true;
}

/// Keeps probing a slow node, which requests avoid. The references are probed as often, or their
/// own pauses would go unnoticed.
void Paces::watch(NodeId node, Instant now, std::vector<NodeId>& to_probe) {
  auto nodes = references_for(node);
  nodes.push_back(node);
  for (const NodeId id : nodes) {
    const Pace& pace = paces_.at(id);
    const Instant due = pace.probed_at + pace_probe_pause;
    if (due <= now && !pace.waiting) to_probe.push_back(id);
    look_by(due <= now ? now + pace_probe_pause : due);
  }
}

void Paces::look_by(Instant when) {
  next_look_ = std::min(next_look_, when);
}

bool Paces::is_unmeasured(NodeId node, Instant now) const {
  const auto found = paces_.find(node);
  return found != paces_.end() && found->second.is_near && !found->second.waiting &&
         now >= found->second.probed_at + pace_probe_pause;
}

bool Paces::is_lagging(NodeId node) const {
  const auto found = paces_.find(node);
  if (found == paces_.end() || !found->second.reported) return false;
  const Pace& pace = found->second;
  return pace.reported->is_lasting || pace.is_late || pace.was_last_late;
}

std::vector<SlowNode> Paces::findings() const {
  std::vector<SlowNode> out;
  for (const auto& [node, pace] : paces_) {
    if (pace.times_late > 0) out.push_back({node, pace.times_late == pace_lasting_from});
  }
  return out;
}

}  // namespace coterie
