#include "tests/sim/mix/records.h"

#include <algorithm>
#include <memory>

namespace coterie::sim {
namespace {

/// After a storm, connections may still break and copies may be incomplete for this long.
constexpr Duration storm_aftermath = 40s;

bool has_storm(const Recipe& recipe) {
  return std::ranges::count(recipe.episodes, Episode::storm) != 0;
}

Workload::Settings workload_of(const Recipe& recipe) {
  Workload::Settings settings{.keys = 24, .think_most = 200ms};
  if (recipe.sites) {
    settings = {.keys = 60, .think_most = 500ms, .own_durability = 0, .uses_interval = false};
  }
  settings.shares_buckets = recipe.has(Feature::feeds) || recipe.has(Feature::overwrites);
  // The oracles know only the first number of copies, so they could not judge other quorums.
  if (recipe.changes_owners()) settings.own_quorum = 0;
  if ((recipe.changes_owners() && has_storm(recipe)) || recipe.has_trials()) {
    // A put may be repeated only at an owner, and the workload knows only the first owners.
    settings.tries_most = 1;
    settings.doubled = 0;
  }
  return settings;
}

}  // namespace

RecordActivity::RecordActivity(Scene& scene)
    : scene_(scene), workload_(scene.cluster, scene.history, workload_of(scene.recipe)) {
  // Every site has at least two copies, so every write is on at least two owners.
  if (scene.recipe.changes_owners()) scene.history.w_after_resize = 2;
  if (!scene.recipe.sites || scene.recipe.cluster.r_sites != scene.recipe.cluster.w_sites) return;
  for (const auto& node : scene.cluster.nodes()) {
    scene.history.local_sites[node->index()] = scene.site_of(*node);
  }
}

/// Reads all keys at every node that holds data. Each node counts its own copy.
void RecordActivity::judge() {
  if (scene_.cluster.is_sloppy() && !scene_.history.wiped_at) {
    scene_.wait_for([this] { return scene_.cluster.counted_hints() == 0; }, 120s,
                    "fallbacks still keep hints");
    scene_.history.hints_gone_at = scene_.now();
  }
  const Instant end = scene_.now() + (has_storm(scene_.recipe) ? storm_aftermath : 0s);
  for (const SimNode* node : scene_.members()) {
    if (scene_.epoch().partitions_of(node->id()).empty()) continue;
    for (KeyIndex key = 0; key < scene_.history.keys.size() && !scene_.is_over();) {
      const Operation get = ask(OperationKind::get, key, *node);
      if (get.outcome == Outcome::done) {
        ++key;
      } else if (scene_.now() < end || has_met_brake(get)) {
        scene_.run_for(1s);
      } else {
        scene_.give_up(node->name() + ": " + get.error);
      }
    }
  }
  scene_.report(check_history(scene_.history));
  scene_.tally["requests judged"] += scene_.history.operations.size();
}

Operation RecordActivity::ask(OperationKind kind, KeyIndex key, const SimNode& node) {
  auto is_done = std::make_shared<bool>(false);
  const OperationIndex index = workload_.issue(
      {.kind = kind, .key = key, .node = scene_.position_of(node), .context_of = {}},
      [is_done](OperationIndex) { *is_done = true; });
  scene_.wait_for([&is_done] { return *is_done; }, 60s, "a request hangs");
  return scene_.history.operations[index];
}

void RegisterActivity::start() {
  clients_.start();
  if (scene_.recipe.has_trials()) renew_keys_later();
}

void RegisterActivity::stop() {
  is_stopped_ = true;
  clients_.stop();
}

void RegisterActivity::renew_keys_later() {
  scene_.later(10s, [this] {
    if (is_stopped_) return;
    clients_.take_new_keys();
    renew_keys_later();
  });
}

void RegisterActivity::judge() {
  if (has_storm(scene_.recipe) && !scene_.history.damages.empty()) scene_.run_for(storm_aftermath);
  // A quorum has two of three owners, so a change may be lost if one of them silently forgets it.
  const bool may_lose = scene_.has_silent_loss() || scene_.history.is_loss_accepted;
  if (may_lose) clients_.clear_all();
  auto bad = clients_.use_all();
  if (!bad && !may_lose) bad = clients_.judge();
  scene_.report(bad);
  scene_.tally["register calls judged"] += clients_.calls();
}

}  // namespace coterie::sim
