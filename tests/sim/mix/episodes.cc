#include "tests/sim/mix/episodes.h"

#include <memory>
#include <utility>
#include <vector>

#include "ring/plan/plan.h"
#include "tests/sim/shuffled_owners.h"

namespace coterie::sim {
namespace {

Nemesis::Selection strikes_in(const Recipe::Storm& storm) {
  // The simulated older version knows no linearizable buckets.
  Nemesis::Selection selection{.only = {}, .without = {FaultKind::older_version}};
  // A change of the ring would wait for a wiped node for ever.
  if (storm.change_chance > 0) selection.without.insert(FaultKind::wipe);
  for (std::size_t i = 0; i < fault_kinds && !storm.destroys_data; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    if (is_destructive(kind)) selection.without.insert(kind);
  }
  return selection;
}

}  // namespace

void Episodes::slow_node() {
  SimWorld& world = scene_.cluster.world();
  const SimNode& node = scene_.some_member();
  scene_.run_for(2s);
  scene_.slow = &node;
  scene_.run_for(1s);
  const bool stutters = random_.chance(0.5);
  const Duration delay = stutters && random_.chance(0.3) ? 0ms : draw(random_, 100ms, 800ms);
  const bool is_both_ways = random_.chance(0.3);
  const auto slow_down = [delay](LinkFaults& link) {
    link.delay_least += delay;
    link.delay_most += delay;
  };
  for (const auto& other : scene_.cluster.nodes()) {
    if (other.get() == &node) continue;
    slow_down(world.link(node.index(), other->index()));
    if (is_both_ways) slow_down(world.link(other->index(), node.index()));
  }
  scene_.tell(node.name() + " is late by " + seconds_text(Instant(delay)) +
              (is_both_ways ? " both ways" : "") + (stutters ? ", and stutters" : ""));
  ++scene_.tally["slow nodes"];
  for (int second = 0; second < 10; ++second) {
    if (stutters) world.pause(node.index(), draw(random_, 200ms, 900ms));
    scene_.run_for(1s);
  }
  scene_.slow = nullptr;
  scene_.mend_links();
  scene_.run_for(3s);
  scene_.become_alike();
}

/// No connection breaks in this time, so all frames arrive in the end. If only one link stalls, the
/// owners of a key may still reach each other, and purge it meanwhile.
void Episodes::stall() {
  SimWorld& world = scene_.cluster.world();
  scene_.run_for(draw(random_, 500ms, 2s));
  const SimNode& node = scene_.some_member();
  const SimNode& sender = scene_.some_member();
  const bool pauses = &sender == &node || random_.chance(0.3);
  const Duration time = draw(random_, 1s, pauses ? 6s : 12s);
  if (pauses) {
    world.pause(node.index(), time);
  } else {
    world.link(sender.index(), node.index()).is_blocked = true;
    world.link(scene_.cluster.clients()[0]->index(), node.index()).is_blocked = random_.chance(0.5);
  }
  scene_.tell(node.name() + (pauses ? " pauses" : " hears nothing from " + sender.name()) +
              " for " + seconds_text(Instant(time)));
  ++scene_.tally["stalls"];
  scene_.run_for(time);
  scene_.mend_links();
  scene_.run_for(1s);
  scene_.become_alike();
}

/// A stall is just long enough that a node repeats its requests at another owner. Meanwhile the
/// first owner may have executed them, and owners miss different writes.
void Episodes::hiccups() {
  SimWorld& world = scene_.cluster.world();
  for (int count = 0; count < 8; ++count) {
    const Duration time = draw(random_, 400ms, 1200ms);
    const double share = 0.1 + 0.3 * random_.unit();
    const SimNode* unheard = random_.chance(0.5) ? &scene_.some_member() : nullptr;
    for (const SimNode* from : scene_.members()) {
      for (const SimNode* to : scene_.members()) {
        if (from == to || (from != unheard && !random_.chance(share))) continue;
        world.link(from->index(), to->index()).is_blocked = true;
        scene_.tell(to->name() + " hears nothing from " + from->name());
      }
    }
    if (random_.chance(0.3)) {
      const SimNode& node = scene_.some_member();
      world.pause(node.index(), time);
      scene_.tell(node.name() + " pauses");
    }
    ++scene_.tally["hiccups"];
    scene_.run_for(time);
    scene_.mend_links();
    scene_.tell("the hiccup is over");
    scene_.run_for(draw(random_, 200ms, 1s));
  }
  scene_.become_alike();
}

/// The node's frames are a little late before it goes, so that it takes many requests with it.
/// It has not begun some of them, and has sent others to one or all of the other owners.
void Episodes::node_away() {
  SimWorld& world = scene_.cluster.world();
  SimNode& node = scene_.some_member();
  for (const auto& other : scene_.cluster.nodes()) {
    world.link(node.index(), other->index()).delay_most += draw(random_, 0ms, 60ms);
  }
  scene_.away = &node;
  scene_.run_for(1s);
  const bool dies = random_.chance(0.5);
  // A port gives a request up after ten seconds, so the node must sometimes stay away for longer.
  const Duration time = random_.chance(0.3) ? 12s : 3s;
  scene_.tell(node.name() + (dies ? " dies" : " freezes") + " for " + seconds_text(Instant(time)));
  ++scene_.tally[dies ? "single nodes that died" : "single nodes that froze"];
  dies ? scene_.crash(node) : world.pause(node.index(), time);
  scene_.run_for(2s);
  scene_.away = nullptr;
  scene_.run_for(time - 2s);
  scene_.mend_links();
  scene_.start(node);
  scene_.run_for(1s);
  scene_.become_alike();
}

void Episodes::node_leaves() {
  const NodeId leaver = scene_.members().back()->id();
  const std::vector<plan::StagedChange> leave = {plan::Leave{leaver}};
  scene_.amend([&](EpochContents& next) {
    next = plan::make_plan(scene_.epoch(), leave, {}).value().next.contents();
  });
  scene_.wait_for([&] { return scene_.epoch().member(leaver) == nullptr && scene_.are_alike(); },
                  180s, "no node leaves");
}

void Episodes::node_dies() {
  scene_.dead = &scene_.some_member();
  scene_.lose(*scene_.dead);
}

void Episodes::storm() {
  const Recipe::Storm& storm = scene_.recipe.storm;
  // The nemesis starts every node that is down. A stranger then has the dead node's address.
  if (scene_.dead != nullptr) scene_.dead->wipe();
  nemesis_.emplace(scene_.cluster, scene_.history, strikes_in(storm));
  nemesis_->start();
  rotations_.start();
  for (int second = 0; second < storm.seconds; ++second) {
    if (random_.chance(storm.change_chance)) change_ring();
    scene_.run_for(1s);
  }
  rotations_.stop();
  nemesis_->heal();
  scene_.mend_links();
  scene_.tally["faults"] += nemesis_->strikes().size();
}

/// Asks one node for a random change, and does not wait for the decision.
void Episodes::change_ring() {
  Cluster& cluster = scene_.cluster;
  SimNode& node = *cluster.nodes()[random_.below(cluster.nodes().size())];
  const auto epoch = node.is_ready() ? node.view()->epoch : nullptr;
  if (epoch == nullptr || !epoch->changes().empty()) return;
  const auto propose = [&](const EpochContents& contents) {
    auto next = Epoch::make(contents);
    if (!next) return;
    ++scene_.tally["changes of the ring proposed"];
    node.propose(std::make_shared<const Epoch>(*std::move(next)), [](const Result<void>&) {});
  };
  const std::uint64_t wish = random_.below(4);
  const bool has_spare = epoch->members().size() > epoch->replicas();
  std::vector<plan::StagedChange> staged;
  if (scene_.recipe.storm.keeps_members || (wish == 3 && has_spare)) {
    if (has_spare) propose(with_shuffled_owners(*epoch, {}, random_));
    return;
  }
  if (wish == 0 || !has_spare) {
    if (cluster.nodes().size() >= 7) return;
    SimNode& newcomer = cluster.add_node();
    if (!newcomer.start()) return;
    staged = {plan::Join{{.id = newcomer.id(), .address = newcomer.config().doors.gossip.text()}}};
  } else if (wish == 1) {
    staged = {plan::Leave{epoch->members()[random_.below(epoch->members().size())].id}};
  } else {
    staged = {plan::Replicas{epoch->replicas() == 3 ? 4U : 3U}};
  }
  if (const auto planned = plan::make_plan(*epoch, staged, {})) propose(planned->next.contents());
}

}  // namespace coterie::sim
