#include "tests/sim/autopilot/presence.h"

#include <cstddef>

namespace coterie::sim {
namespace {

/// The links between sites are sound, although they are a little slow and lose a few packets.
bool is_sound(const LinkFaults& link) {
  return !link.is_blocked && !link.is_unordered && link.break_chance == 0 && link.late == 0 &&
         link.loss <= 0.02 && link.delay_most < 100ms;
}

}  // namespace

void Presence::look(const Epoch& epoch) {
  const Instant now = cluster_.world().now();
  for (const auto& node : cluster_.nodes()) {
    Track& track = tracks_[node->index()];
    const State of_disk = disk_state(*node, track);
    State state = state_of(*node, epoch);
    const bool is_member = epoch.member(node->id()) != nullptr;
    if (state == State::there || (is_member && of_disk == State::away)) state = of_disk;
    if (state != track.state) track.since = now;
    track.state = state;
    if (now - track.since < noticed_after) continue;
    if (state == State::there) track.record.there_at = now;
    if (state != State::away) continue;
    track.record.away_at = now;
    track.record.away_for = now - track.since;
  }
}

Presence::State Presence::disk_state(const SimNode& node, Track& track) const {
  const Instant now = cluster_.world().now();
  const Faults& faults = cluster_.world().faults(node.index());
  if (faults.disk.sync_error < 1 && faults.work_stalled_until <= now) {
    track.bad_disk_since.reset();
    const bool is_news =
        track.bad_disk_until && now - *track.bad_disk_until < disk_noticed_after - noticed_after;
    return is_news ? State::unclear : State::there;
  }
  const Duration lasted = now - track.bad_disk_since.value_or(now);
  track.bad_disk_since = now - lasted;
  // A sync may always take a few seconds.
  if (lasted < noticed_after) return State::there;
  track.bad_disk_until = now;
  return lasted < disk_noticed_after - noticed_after ? State::unclear : State::away;
}

Presence::Record Presence::of(const SimNode& node) const {
  const auto found = tracks_.find(node.index());
  return found == tracks_.end() ? Record() : found->second.record;
}

bool Presence::runs(const SimNode& node) const {
  return node.is_ready() && !node.is_broken() && !cluster_.world().is_paused(node.index());
}

Presence::State Presence::state_of(const SimNode& node, const Epoch& epoch) const {
  if (epoch.member(node.id()) == nullptr) return State::unclear;
  const SimWorld& world = cluster_.world();
  if (!node.is_up() || world.is_paused(node.index())) return State::away;
  std::size_t reached = 1;
  bool is_cut_off = true;
  for (const Member& member : epoch.members()) {
    const SimNode* other = cluster_.find(member.id);
    if (other == nullptr || other == &node) continue;
    const LinkFaults& out = world.link_of(node.index(), other->index());
    const LinkFaults& in = world.link_of(other->index(), node.index());
    if (runs(*other) && is_sound(out) && is_sound(in)) ++reached;
    is_cut_off = is_cut_off && out.is_blocked && in.is_blocked;
  }
  if (is_cut_off) return State::away;
  return runs(node) && 2 * reached > epoch.members().size() ? State::there : State::unclear;
}

}  // namespace coterie::sim
