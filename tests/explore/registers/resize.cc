// The part of the world in which the number of copies changes.

#include "ring/transition/step.h"
#include "tests/explore/registers/world.h"

namespace coterie::explore::registers {
namespace {

std::vector<NodeId> nodes_in(transition::Places places) {
  std::vector<NodeId> out;
  for (std::uint64_t node = 0; node < 3; ++node) {
    if ((places >> node & 1) != 0) out.push_back({.high = 1, .low = node});
  }
  return out;
}

}  // namespace

void World::add_streams(std::vector<Action>& out) const {
  if (configuration_ != 1) return;
  const auto is_open = [this](NodeId node) {
    return owners_[node.low].copy.configuration().value == 2;
  };
  for (const NodeId to : nodes_in(scope_->to)) {
    for (const NodeId from : nodes_in(scope_->from ^ sources_[to.low])) {
      if (!is_open(from) || !is_open(to)) continue;
      out.push_back({.act = Action::Act::stream,
                     .who = static_cast<std::uint8_t>(to.low),
                     .from = static_cast<std::uint8_t>(from.low),
                     .what = "owner " + std::to_string(from.low) + " streams to owner " +
                             std::to_string(to.low)});
    }
  }
}

void World::stream(std::size_t from, std::size_t to) {
  Owner& owner = owners_[to];
  if (const Owner& source = owners_[from]; from != to) {
    if (source.record) {
      const auto taken = replica::take_register(owner.copy, key, owner.record, *source.record,
                                                replica::Source::owner);
      if (!taken && !scope_->skips_outbid) return;
      store(owner, taken, *source.record);
    }
    for (const auto& [name, page] : source.pages) store_page(owner, name, page);
  }
  sources_[to] |= static_cast<std::uint8_t>(1U << from);
}

bool World::may_advance_resize() const {
  if (configuration_ == 0 || configuration_ == 3) return configuration_ == 0;
  transition::Evidence evidence;
  for (const NodeId node : nodes_in(scope_->from | scope_->to)) {
    if (owners_[node.low].copy.configuration().value > configuration_)
      evidence.fenced.push_back(node);
    for (const NodeId source : nodes_in(sources_[node.low])) {
      evidence.covered.push_back({.new_owner = node, .source = source});
    }
  }
  const auto from = nodes_in(scope_->from);
  const auto to = nodes_in(scope_->to);
  const auto of_old = static_cast<std::uint32_t>(from.size() / 2 + 1);
  const auto of_new = static_cast<std::uint32_t>(to.size() / 2 + 1);
  const auto step = configuration_ == 1 ? transition::Step::cut_over : transition::Step::finish;
  return transition::missing_for(
             step, {.stage = groups(configuration_).stage, .old_owners = from, .new_owners = to},
             evidence, {of_old, of_old, of_new, of_new})
      .is_nothing();
}

}  // namespace coterie::explore::registers
