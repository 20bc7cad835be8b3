#include "tests/sim/autopilot/trials.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "node/control/autopilot/lost_members.h"

namespace coterie::sim {
namespace {

/// Gossip notices a death, and the autopilot looks, within this time.
constexpr Duration reaction_time = 12s;
constexpr Duration action_bound = 120s;

}  // namespace

void Trials::play(Trial trial) {
  static constexpr std::pair<const char*, void (Trials::*)()> all[trial_kinds] = {
      {"nodes arrive", &Trials::nodes_arrive},
      {"a node is lost", &Trials::node_is_lost},
      {"a node is cut off", &Trials::node_is_cut_off},
      {"a node flaps", &Trials::node_flaps},
      {"a cut in one direction", &Trials::one_way_cut},
      {"a node is drained", &Trials::node_is_drained},
      {"several nodes vanish", &Trials::several_vanish},
      {"an upgrade", &Trials::upgrade},
      {"an operator stages a change", &Trials::operator_stages},
      {"a clock is days off", &Trials::clock_is_days_off},
      {"a disk is lost", &Trials::disk_is_lost}};
  come_to_rest();
  if (scene_.is_over()) return;
  const auto& [name, run] = all[std::to_underlying(trial)];
  scene_.tell(std::string("trial: ") + name);
  ++scene_.tally[std::string("trial: ") + name];
  (this->*run)();
  scene_.mend_links();
  come_to_rest();
}

void Trials::come_to_rest() {
  scene_.wait_for([this] { return scene_.epoch().changes().empty() && scene_.are_alike(); },
                  action_bound, "the cluster does not come to rest after a trial");
}

std::optional<topology::Answer> Trials::order(SimNode& node, const topology::Order& order) {
  if (scene_.is_over()) return std::nullopt;
  auto answer = std::make_shared<std::optional<Result<topology::Answer>>>();
  node.order(order, [answer](Result<topology::Answer> result) { *answer = std::move(result); });
  scene_.wait_for([&] { return answer->has_value(); }, 60s, "an order gets no answer");
  if (scene_.is_over()) return std::nullopt;
  if (**answer) return ***answer;
  scene_.give_up("an order fails: " + (*answer)->error().message);
  return std::nullopt;
}

std::vector<SimNode*> Trials::owners() {
  auto out = scene_.members();
  std::erase_if(out, [&](SimNode* one) { return scene_.epoch().partitions_of(one->id()).empty(); });
  for (std::size_t i = out.size(); i > 1; --i) std::swap(out[i - 1], out[random_.below(i)]);
  return out;
}

SimNode& Trials::start_newcomer(const SimNode& like, bool is_spare) {
  SimNode& node = scene_.cluster.add_newcomer(like, is_spare);
  scene_.tell(node.name() + (is_spare ? " is a spare" : " is new"));
  auto& sites = scene_.history.local_sites;
  if (!sites.empty()) sites[node.index()] = scene_.site_of(node);
  scene_.mend_links();
  scene_.start(node);
  return node;
}

void Trials::provide_for(const SimNode& node) {
  const bool is_flat = !scene_.recipe.sites && scene_.recipe.cluster.zones.empty();
  if (is_flat && owners().size() > scene_.epoch().replicas() && random_.chance(0.5)) return;
  start_newcomer(node, true);
}

void Trials::block(const SimNode& node, bool outgoing, bool incoming) {
  SimWorld& world = scene_.cluster.world();
  for (const auto& other : scene_.cluster.nodes()) {
    if (other.get() == &node) continue;
    world.link(node.index(), other->index()).is_blocked = outgoing;
    world.link(other->index(), node.index()).is_blocked = incoming;
  }
}

void Trials::tempt() {
  scene_.run_for(policy_.replace_after + reaction_time);
}

void Trials::expect(bool is_allowed, const std::function<bool()>& is_done,
                    const std::string& what) {
  const auto has_ended = [&] { return is_done() && scene_.epoch().changes().empty(); };
  if (is_allowed && !policy_.is_dry_run &&
      policy_.percent_per_day == limits::autopilot_percent_most) {
    return scene_.wait_for(has_ended, action_bound, "the autopilot does not " + what);
  }
  scene_.run_until(has_ended, policy_.replace_after + reaction_time);
}

void Trials::expect_removal(const SimNode& node) {
  expect(
      true, [&] { return scene_.epoch().member(node.id()) == nullptr; }, "give up " + node.name());
}

void Trials::let_return(SimNode& node) {
  scene_.mend_links();
  scene_.start(node);
  if (scene_.epoch().member(node.id()) != nullptr) return;
  ++scene_.tally["removed nodes that return"];
  scene_.run_for(3s);
  scene_.wait_for([&] { return !node.is_ready(); }, 30s, node.name() + " serves, though removed");
}

void Trials::nodes_arrive() {
  std::vector<SimNode*> newcomers;
  for (auto count = 1 + random_.below(2); count > 0; --count) {
    newcomers.push_back(&start_newcomer(*owners().front(), false));
    scene_.run_for(draw(random_, 0ms, 300ms));
  }
  SimNode& first = *newcomers.front();
  const auto is_member = [&] { return scene_.epoch().member(first.id()) != nullptr; };
  if (random_.chance(0.3) && scene_.run_until(is_member, reaction_time)) {
    scene_.crash(first);
    scene_.run_for(draw(random_, 1s, policy_.replace_after));
    scene_.start(first);
  }
  const auto has_joined = [&](const SimNode* node) {
    return !scene_.epoch().partitions_of(node->id()).empty();
  };
  expect(
      policy_.joins, [&] { return std::ranges::all_of(newcomers, has_joined); },
      "let " + first.name() + " join");
}

void Trials::node_is_lost() {
  SimNode& node = *owners().front();
  provide_for(node);
  scene_.crash(node);
  expect_removal(node);
  if (scene_.epoch().member(node.id()) != nullptr || random_.chance(0.5)) let_return(node);
}

/// The node and one slow owner could form a read quorum, if the removal did not wait for that
/// owner.
void Trials::node_is_cut_off() {
  const auto nodes = owners();
  provide_for(*nodes[0]);
  block(*nodes[0], true, true);
  const auto is_cut_over = [](const Change& change) { return change.stage == Stage::cut_over; };
  scene_.run_until([&] { return std::ranges::any_of(scene_.epoch().changes(), is_cut_over); },
                   policy_.replace_after + reaction_time);
  // This delays the owner's fences, but not its votes on epochs.
  scene_.cluster.world().faults(nodes[1]->index()).work_stalled_until = scene_.now() + 2s;
  expect_removal(*nodes[0]);
  scene_.run_for(3s);
  let_return(*nodes[0]);
}

/// The absences add up to more than the policy allows, but each one is shorter.
void Trials::node_flaps() {
  SimNode& node = *owners().front();
  provide_for(node);
  for (int turn = 0; turn < 3; ++turn) {
    const Duration time = draw(random_, policy_.replace_after / 2, policy_.replace_after - 2s);
    const auto how = random_.below(3);
    if (how == 0) scene_.crash(node);
    if (how == 1) scene_.cluster.world().pause(node.index(), time);
    if (how == 2) block(node, true, true);
    scene_.run_for(time);
    scene_.mend_links();
    scene_.start(node);
    scene_.run_for(Presence::noticed_after + 500ms);
  }
}

void Trials::one_way_cut() {
  const auto nodes = owners();
  provide_for(*nodes[0]);
  if (random_.chance(0.5)) {
    scene_.cluster.world().link(nodes[0]->index(), nodes[1]->index()).is_blocked = true;
  } else {
    const bool is_mute = random_.chance(0.5);
    block(*nodes[0], is_mute, !is_mute);
  }
  tempt();
  let_return(*nodes[0]);
}

void Trials::node_is_drained() {
  SimNode& node = *owners().front();
  provide_for(node);
  node.stop();
  works_.drained = &node;
  scene_.run_for(3s);
  if (random_.chance(0.5)) {
    // Gossip forgets the goodbye if all nodes restart together.
    std::vector<SimNode*> others;
    for (const auto& other : scene_.cluster.nodes()) {
      if (other->is_up() && other.get() != &node) others.push_back(other.get());
    }
    for (SimNode* other : others) scene_.crash(*other);
    for (SimNode* other : others) scene_.start(*other);
  }
  tempt();
  scene_.start(node);
  scene_.become_alike();
  works_.drained = nullptr;
}

/// The last node returns a while after the others.
void Trials::several_vanish() {
  auto nodes = owners();
  SimNode& last = *nodes.front();
  provide_for(last);
  const Config::Node& place = last.config().node;
  const auto is_elsewhere = [&](const SimNode* node) {
    return node->config().node.site != place.site || node->config().node.zone != place.zone;
  };
  const auto elsewhere = std::ranges::count_if(nodes, is_elsewhere);
  if (elsewhere > 0 && std::ssize(nodes) - elsewhere > 1) {
    std::erase_if(nodes, is_elsewhere);
    ++scene_.tally["zones and sites away"];
  } else {
    nodes.resize(2);
  }
  for (SimNode* node : nodes) scene_.crash(*node);
  tempt();
  for (SimNode* node : nodes) {
    if (node != &last) scene_.start(*node);
  }
  scene_.run_for(policy_.replace_after - 3s);
  let_return(last);
}

/// One member gets another version, and another one crashes. In the end, the upgrade is rolled
/// back.
void Trials::upgrade() {
  const auto nodes = owners();
  const std::string earlier = nodes[0]->build();
  const auto restart_as = [&](const std::string& build) {
    scene_.crash(*nodes[0]);
    nodes[0]->set_build(build);
    scene_.start(*nodes[0]);
  };
  provide_for(*nodes[1]);
  restart_as("newer");
  scene_.run_for(Presence::noticed_after);
  come_to_rest();
  works_.upgraded = nodes[0];
  scene_.crash(*nodes[1]);
  tempt();
  scene_.start(*nodes[1]);
  scene_.become_alike();
  works_.upgraded = nullptr;
  restart_as(earlier);
}

void Trials::operator_stages() {
  const auto nodes = owners();
  SimNode& desk = *nodes[0];
  SimNode& named = *nodes[1];
  const std::vector<plan::StagedChange> staged = {plan::Weigh{named.id(), 2}};
  order(desk, topology::Stage{staged.front()});
  scene_.run_for(1s);  // a step that was proposed before is still decided
  come_to_rest();
  works_.staged = &named;
  start_newcomer(named, false);
  scene_.run_for(policy_.patience + 4s);
  scene_.crash(named);
  tempt();
  scene_.start(named);
  scene_.become_alike();
  if (const auto answer = order(desk, topology::Look{}); answer && answer->staged != staged) {
    scene_.report(Violation{"staged changes are left alone", desk.name() + " has lost them"});
  }
  works_.staged = nullptr;
  order(desk, topology::Clear{});
}

/// The first voter proposes the autopilot's steps. By its clock, the last day's actions are old.
void Trials::clock_is_days_off() {
  const SimNode& node = *scene_.cluster.find(scene_.epoch().voters().front());
  Duration& skew = scene_.cluster.world().faults(node.index()).wall_skew;
  skew = random_.chance(0.5) ? 50h : -50h;
  scene_.history.has_wrong_clocks = true;
  scene_.tell("the clock of " + node.name() + " is off by two days");
  nodes_arrive();
  skew = 0s;
}

void Trials::disk_is_lost() {
  SimNode& node = *owners().front();
  const NodeId id = node.id();
  const auto has_recovered = [&] { return node.id() == id && node.is_ready(); };
  scene_.lose(node);
  scene_.lost_disks.insert(id);
  if (policy_.joins) {
    node.wipe();
    scene_.run_for(draw(random_, 0s, 3s));
    scene_.start(node);
    if (!policy_.is_dry_run) {
      scene_.wait_for(has_recovered, action_bound, node.name() + " does not recover");
    } else if (scene_.run_until(has_recovered, reaction_time)) {
      scene_.report(Violation{"a dry run changes nothing", node.name() + " recovers"});
    }
  }
  if (!has_recovered()) {
    scene_.crash(node);
    if (!node.begin_anew(id)) scene_.give_up(node.name() + " does not begin anew");
    scene_.start(node);
  }
  const auto is_sure = [&](PartitionId partition) { return node.is_sure(partition); };
  scene_.wait_for(
      [&] {
        return node.is_ready() && std::ranges::all_of(scene_.epoch().partitions_of(id), is_sure);
      },
      300s, node.name() + " is not filled again");
  // The promises allow for one lost disk at a time, and this one counts until its copies vote.
  const auto sees_votes = [&](const SimNode* other) {
    const auto view = other->view();
    const PeerView* peer = view == nullptr || other == &node ? nullptr : view->peer(id);
    return peer != nullptr && peer->liveness == wire::Liveness::alive &&
           !has_weak_copies(peer->meta);
  };
  scene_.wait_for([&] { return std::ranges::any_of(scene_.members(), sees_votes); }, 300s,
                  node.name() + " does not vote again");
}

}  // namespace coterie::sim
