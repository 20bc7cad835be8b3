#include "tests/sim/mix/scene.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "ring/feeds.h"
#include "ring/transition/entries.h"

namespace coterie::sim {

Scene::Scene(std::uint64_t seed, Recipe drawn)
    : recipe(std::move(drawn)),
      random(seed ^ 0x7363656e),
      cluster(seed, recipe.cluster),
      watch_(cluster) {
  while (cluster.nodes().size() < recipe.cluster.sites.size()) (void)cluster.add_node();
  mend_links();
}

void Scene::report(const std::optional<Violation>& violation) {
  if (!violation || is_over_) return;
  if (std::ranges::count(violations_, violation->oracle, &Violation::oracle) != 0) return;
  cluster.story().tell("oracle", violation->oracle + ": " + violation->story);
  violations_.push_back(*violation);
}

void Scene::give_up(const std::string& why) {
  report(Violation{"progress", why + ", at " + seconds_text(now())});
  is_over_ = true;
}

bool Scene::run_until(const std::function<bool()>& done, Duration at_most) {
  if (is_over_) return false;
  const bool is_done = cluster.world().run_until(
      [&] {
        (void)watch_.look();
        return done();
      },
      at_most);
  // A node that silently gets old data loses its fences, too.
  if (!has_silent_loss()) report(watch_.bad());
  return is_done;
}

void Scene::run_for(Duration time) {
  run_until([] { return false; }, time);
}

void Scene::wait_for(const std::function<bool()>& done, Duration at_most,
                     const std::string& otherwise) {
  if (!run_until(done, at_most)) give_up(otherwise);
}

void Scene::later(Duration after, std::function<void()> call) {
  cluster.world().schedule(cluster.world().life(NodeIndex{0}), after, "scene", std::move(call));
}

std::vector<SimNode*> Scene::members() {
  std::vector<SimNode*> out;
  for (const auto& node : cluster.nodes()) {
    if (node.get() == dead || node->is_gone() || epoch().member(node->id()) == nullptr) continue;
    out.push_back(node.get());
  }
  return out;
}

SimNode& Scene::some_member() {
  const auto all = members();
  return *all[static_cast<std::size_t>(random.below(all.size()))];
}

bool Scene::are_alike() {
  return watch_.newest() != nullptr && watch_.are_alike(members());
}

void Scene::become_alike() {
  wait_for([this] { return are_alike(); }, 120s, "the nodes do not find each other");
}

bool Scene::propose(EpochContents contents) {
  const auto next = std::make_shared<const Epoch>(Epoch::make(contents).value());
  // The node completes the epoch in the same way.
  if (has_feeds(next->buckets())) carry_feeds(epoch().contents(), contents);
  const auto wanted = Epoch::make(std::move(contents)).value().hash();
  for (int tries = 0; tries <= 20 && !is_over_; ++tries) {
    SimNode& node = some_member();
    if (node.is_ready()) node.propose(next, [](const Result<void>&) {});
    if (run_until([&] { return epoch().number() >= next->number(); }, 5s)) {
      return epoch().hash() == wanted;
    }
  }
  give_up("no epoch is decided");
  return false;
}

void Scene::amend(const std::function<void(EpochContents&)>& edit) {
  while (!is_over_) {
    EpochContents next = transition::following(epoch());
    edit(next);
    if (propose(std::move(next))) break;
  }
  become_alike();
}

void Scene::start(SimNode& node) {
  if (!node.is_up() && !node.start()) give_up(node.name() + " does not start");
}

void Scene::crash(SimNode& node) {
  if (node.is_up()) node.crash(Crash::process);
  watch_.forget(node);
}

void Scene::lose(SimNode& node) {
  crash(node);
  Damage damage{.when = now(), .owned = {}, .keys = {}};
  for (KeyIndex key = 0; key < history.keys.size(); ++key) damage.owned.insert(key);
  damage.keys = damage.owned;
  history.damages.push_back(std::move(damage));
}

bool Scene::has_silent_loss() const {
  return std::ranges::any_of(history.damages, &Damage::is_silent);
}

std::size_t Scene::position_of(const SimNode& node) {
  const auto& nodes = cluster.nodes();
  return static_cast<std::size_t>(
      std::ranges::find(nodes, &node, [](const auto& one) { return one.get(); }) - nodes.begin());
}

std::string Scene::site_of(const SimNode& node) {
  if (!recipe.sites) return "";
  if (node.config().node.is_witness) return "witness";
  const std::string& site = node.config().node.site;
  return site.empty() ? "east" : site;
}

std::string Scene::lasting_site() const {
  if (!recipe.sites) return "";
  return recipe.sites->first.front().empty() ? "east" : "west";
}

void Scene::mend_links() {
  cluster.world().reset_links();
  cluster.network().mend_cuts();
  for (const auto& from : cluster.nodes()) {
    for (const auto& to : cluster.nodes()) {
      if (site_of(*from) == site_of(*to)) continue;
      cluster.world().link(from->index(), to->index()) = {
          .delay_least = between_sites, .delay_most = between_sites + 5ms, .loss = 0.02};
    }
  }
}

}  // namespace coterie::sim
