#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/plan/staged.h"
#include "tests/sim/mix/records.h"

namespace coterie::sim {

/// Plays the episodes of a cluster with several sites. With the RecordActivity, it checks these
/// rules:
/// - A read sees the writes that its quorum promises, also while sites and nodes come and go.
/// - Local requests succeed without a round trip to another site, also while the link is cut.
/// - The writes of a site that was taken away are readable everywhere.
/// - The seconds at risk that a site shows agree with what only its stores hold.
/// - With anti-entropy, all writes are readable everywhere in the end.
class SiteEpisodes {
 public:
  SiteEpisodes(Scene& scene, RecordActivity& records)
      : scene_(scene),
        records_(records),
        scenario_(*scene.recipe.sites),
        random_(scene.random.fork()) {}

  /// Cuts a site off for a while, or crashes a node.
  void trouble();
  void play_scenario();
  /// Waits until the healed cluster must have spread all writes.
  void converge();

 private:
  using Fate = SiteScenario::Fate;

  void cut_off(const std::string& site, bool passes_gossip);
  void watch_risk(int seconds);
  void check_local_speed();
  void check_at_risk(std::optional<Duration> at_most);
  void refill(SimNode& node);
  [[nodiscard]] std::vector<plan::StagedChange> wanted(const Epoch& base);
  void change();
  [[nodiscard]] bool is_full(const SimNode& node) const;
  [[nodiscard]] bool has_dead_member() const;
  [[nodiscard]] bool repairs() const { return scene_.recipe.cluster.anti_entropy.enabled; }

  Scene& scene_;
  RecordActivity& records_;
  const SiteScenario& scenario_;
  Random random_;
  std::vector<Instant> crashes_;
  /// No fault has happened yet.
  bool is_untroubled_ = scene_.recipe.episodes.front() == Episode::site_trouble;
  /// After a change, the seconds at risk may be too many until the copies have been compared.
  bool has_first_owners_ = true;
};

}  // namespace coterie::sim
