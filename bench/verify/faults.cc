#include "bench/verify/faults.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "ring/shuffle.h"

namespace coterie::bench::verify {
namespace {

using Node = LocalNodes::Node;

constexpr Micros exit_poll_period = 50'000;
constexpr Micros change_poll_period = 300'000;
constexpr Micros change_timeout = 120'000'000;
/// A site keeps at least as many nodes as a record has copies there.
constexpr std::ptrdiff_t site_nodes_least = 3;
/// The cluster grows by at most this many nodes.
constexpr std::size_t added_nodes_most = 2;

template <class Item>
void shuffle(std::vector<Item>& items, Random& random) {
  const std::vector<Item> before = std::exchange(items, {});
  for (const auto i : shuffled(static_cast<std::uint32_t>(before.size()), random)) {
    items.push_back(before[i]);
  }
}

std::vector<std::size_t> removable_nodes(const std::vector<Node>& nodes) {
  std::vector<std::size_t> out;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const auto is_neighbour = [&](const Node& other) {
      return other.config->site == nodes[i].config->site;
    };
    if (std::ranges::count_if(nodes, is_neighbour) > site_nodes_least) out.push_back(i);
  }
  return out;
}

}  // namespace

Result<void> Faults::run() {
  const Micros until =
      parts_.recorder.now() + std::chrono::microseconds(parts_.settings.duration).count();
  std::vector<FaultKind> kinds = parts_.settings.local->faults;
  if (kinds.empty()) wait(until - parts_.recorder.now());
  Result<void> done;
  Micros calm = draw_time(1, 2.5);
  for (std::size_t count = 0; done && !kinds.empty() && wait(calm); ++count) {
    if (count >= kinds.size() && parts_.recorder.now() >= until) break;
    if (count % kinds.size() == 0) shuffle(kinds, random_);
    poll_change();
    const FaultKind kind = kinds[count % kinds.size()];
    const bool changes_ring = kind == FaultKind::join || kind == FaultKind::remove;
    done = changes_ring ? change_ring(kind) : disturb(kind);
    // A change with so little data ends quickly, so the next fault must come soon to meet it.
    calm = changes_ring ? draw_time(0, 0.8) : draw_time(1, 2.5);
  }
  auto restored = parts_.cluster.restore();
  return done ? restored : done;
}

Result<void> Faults::settle() {
  auto done = wait_for_change();
  if (change_) parts_.history.faults[fault_of_change_].end = parts_.recorder.now();
  if (!done || !wait(0)) return done;
  return parts_.cluster.wait_until_healthy();
}

void Faults::note_exits() {
  while (auto text = parts_.cluster.take_exit()) {
    parts_.history.exits.push_back({parts_.recorder.now(), *std::move(text)});
  }
}

bool Faults::wait(Micros time) {
  const Micros until = parts_.recorder.now() + time;
  while (true) {
    note_exits();
    if (!parts_.history.exits.empty() || parts_.must_end()) return false;
    const Micros left = until - parts_.recorder.now();
    if (left <= 0) return true;
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left, exit_poll_period)));
  }
}

Micros Faults::draw_time(double least_s, double most_s) {
  return static_cast<Micros>(1e6 * (least_s + random_.unit() * (most_s - least_s)));
}

/// Two nodes may take the quorum of some keys away. Sometimes all nodes are killed, or a whole site
/// is cut off.
std::vector<Node*> Faults::draw_nodes(FaultKind kind) {
  std::vector<Node*> nodes;
  for (Node& node : parts_.cluster.nodes()) nodes.push_back(&node);
  shuffle(nodes, random_);
  if (kind == FaultKind::cut && parts_.settings.sites.size() > 1 && random_.chance(0.5)) {
    const std::string site = nodes[0]->config->site;
    std::erase_if(nodes, [&site](const Node* node) { return node->config->site != site; });
  } else if (kind != FaultKind::kill || random_.chance(0.9)) {
    nodes.resize(random_.chance(0.3) ? 2 : 1);
  }
  std::ranges::sort(nodes, {}, &Node::number);
  return nodes;
}

void Faults::note(FaultKind kind, const std::vector<Node*>& nodes) {
  const Micros now = parts_.recorder.now();
  Fault fault{.kind = kind, .start = now, .end = now};
  for (const Node* node : nodes) fault.nodes += (fault.nodes.empty() ? "" : ", ") + node->name();
  parts_.say(fmt::format("{:7.1f} s  {} {}", static_cast<double>(now) / 1e6,
                         name_in(fault_names, kind), fault.nodes));
  parts_.history.faults.push_back(std::move(fault));
}

Admin Faults::admin() const {
  return Admin(parts_.cluster.ports(&admin_tool::LocalConfig::admin));
}

Result<void> Faults::disturb(FaultKind kind) {
  const std::vector<Node*> nodes = draw_nodes(kind);
  // After a long fault, the other nodes have declared its victims dead.
  const Micros length = random_.chance(0.1) ? draw_time(8, 15) : draw_time(0.5, 4);
  note(kind, nodes);
  Result<void> done;
  for (Node* node : nodes) {
    if (kind == FaultKind::kill && done) done = parts_.cluster.kill(*node);
    if (kind == FaultKind::freeze) node->process->send(SIGSTOP);
    if (kind == FaultKind::cut) node->side = 1;
  }
  if (kind == FaultKind::cut) done = parts_.cluster.apply_sides();
  if (!done) return done;
  wait(length);
  parts_.history.faults.back().end = parts_.recorder.now();
  return parts_.cluster.restore();
}

/// If the cluster is too small for a removal, or too large for a join, the other change comes
/// first.
Result<void> Faults::change_ring(FaultKind kind) {
  const std::vector<Node>& nodes = parts_.cluster.nodes();
  const std::size_t nodes_most = parts_.settings.local->sites.size() + added_nodes_most;
  while (true) {
    if (auto done = wait_for_change(); !done || !wait(0)) return done;
    const auto removable = removable_nodes(nodes);
    const bool joins = removable.empty() || (kind == FaultKind::join && nodes.size() < nodes_most);
    auto begun = joins ? join() : remove(removable[random_.below(removable.size())]);
    if (!begun || joins == (kind == FaultKind::join)) return begun;
  }
}

Result<void> Faults::join() {
  const std::vector<std::string>& sites = parts_.settings.sites;
  auto added = parts_.cluster.add({sites.empty() ? "" : sites[random_.below(sites.size())]});
  if (!added) return added;
  Node& node = parts_.cluster.nodes().back();
  note(FaultKind::join, {&node});
  return begin({.address = node.config->gossip.text(), .is_join = true});
}

Result<void> Faults::remove(std::size_t index) {
  Node& node = parts_.cluster.nodes()[index];
  const MemberChange change{.address = node.config->gossip.text()};
  note(FaultKind::remove, {&node});
  if (auto killed = parts_.cluster.kill(node); !killed) return killed;
  parts_.cluster.discard(index);
  return begin(change);
}

/// The cluster refuses the change until the new node runs, or the killed one counts as dead.
Result<void> Faults::begin(const MemberChange& change) {
  change_ = change;
  fault_of_change_ = parts_.history.faults.size() - 1;
  const Micros until = parts_.recorder.now() + change_timeout;
  while (wait(change_poll_period)) {
    const auto begun = admin().begin(change);
    if (begun) break;
    if (parts_.recorder.now() < until) continue;
    return fail(ErrorCode::refused, "the cluster refuses a change: " + begun.error().message);
  }
  return {};
}

void Faults::poll_change() {
  if (!change_) return;
  if (admin().has_ended(*change_)) change_.reset();
  parts_.history.faults[fault_of_change_].end = parts_.recorder.now();
}

Result<void> Faults::wait_for_change() {
  const Micros until = parts_.recorder.now() + change_timeout;
  while (change_ && wait(change_poll_period)) {
    poll_change();
    if (!change_ || parts_.recorder.now() < until) continue;
    return fail(ErrorCode::unavailable, "a change of the ring has not ended within two minutes");
  }
  return {};
}

}  // namespace coterie::bench::verify
