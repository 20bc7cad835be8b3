#include "node/control/members/silent_nodes.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace coterie {
namespace {

constexpr auto pause = std::chrono::seconds(1);
constexpr auto patience = std::chrono::seconds(2);
/// UDP is considered blocked if no gossip arrives from a node even after this many successful TCP
/// probes. One or two are not enough, because gossip from a newly started node can take that long
/// to arrive.
constexpr unsigned well_most = 5;

}  // namespace

std::optional<Silence> silence_in(const Error& answer) {
  if (answer.reason == ErrorReason::other_gossip_key) return Silence::other_key;
  if (answer.reason == ErrorReason::other_cluster_name) return Silence::other_cluster;
  if (answer.reason == ErrorReason::other_cluster) return Silence::other_cluster;
  return std::nullopt;
}

void SilentNodes::start() {
  alarm_.start(pause);
}

void SilentNodes::ask_next() {
  const auto silent = seams_.silent();
  const auto is_heard = [&silent](const auto& entry) {
    return std::ranges::count(silent, entry.first, &Door::address) == 0;
  };
  std::erase_if(well_, is_heard);
  std::erase_if(known_, is_heard);
  if (silent.empty()) return;
  auto next = std::ranges::upper_bound(silent, last_asked_, {}, &Door::address);
  if (next == silent.end()) next = silent.begin();
  last_asked_ = next->address;
  seams_.calls.call(next->address, seams_.question, patience, [this, door = *next](auto reply) {
    // We asked the silent node over TCP whether it would accept our gossip. Both yes and no come
    // back as errors, so a successful reply tells us nothing.
    if (reply) return;
    const NodeId there = seams_.calls.node_at(door.address);
    const bool is_other = !there.is_zero() && !door.node.is_zero() && there != door.node;
    auto why = silence_in(reply.error());
    if (!why && is_other) why = Silence::other_node;
    auto& well = well_[door.address];
    well = !why && reply.error().code == ErrorCode::corrupt ? well + 1 : 0;
    if (well >= well_most) why = Silence::no_packets;
    note(door.address, why);
    if (why || well > 0) seams_.on_answer(door.address, why);
  });
}

void SilentNodes::note(const Address& door, std::optional<Silence> why) {
  const auto known = known_.find(door);
  const auto before = known == known_.end() ? std::nullopt : std::optional(known->second);
  if (why == before) return;
  if (!why) {
    known_.erase(known);
    return;
  }
  known_.insert_or_assign(door, *why);
  seams_.log.warn("gossip", words(*why, {door.text()}));
}

}  // namespace coterie
