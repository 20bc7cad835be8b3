#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/plan/staged.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/tally.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// One run of a cluster with several sites. It checks these rules:
/// - A read sees the writes that its quorum promises, also while sites and nodes come and go.
/// - Local requests succeed without a round trip to another site, also while the link is cut.
/// - The writes of a site that was taken away are readable everywhere.
/// - The seconds at risk that a site shows agree with what only its stores hold.
/// - With anti-entropy, all writes are readable everywhere in the end.
class SitesRun {
 public:
  explicit SitesRun(std::uint64_t seed);

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen);
  [[nodiscard]] const Tally& tally() const { return tally_; }

 private:
  /// What the operator does in a run.
  struct Scenario {
    const char* name;
    std::vector<std::string> first;  // the site of each initial member
    std::vector<std::string> later;  // the site of each node that joins
    std::vector<Site> sites = {};    // the copies that the operator wants; empty for no resize
    bool replaces_dead = false;      // the later node replaces the first one, which is dead
    bool wipes = false;              // the first node loses its disk, and is filled again
  };

  [[nodiscard]] static Scenario scenario_of(std::uint64_t seed);
  [[nodiscard]] Cluster::Settings draw_cluster();
  void set_links(const std::string& cut_off);
  void trouble(int rounds);
  void check_local_speed();
  void check_at_risk(std::optional<Duration> at_most);
  void lose_first_node();
  [[nodiscard]] std::vector<plan::StagedChange> wanted(const Epoch& base);
  void change();
  void propose(EpochContents contents);
  void read_all();

  [[nodiscard]] OperationIndex ask(OperationKind kind, KeyIndex key, const SimNode& node);
  [[nodiscard]] std::vector<SimNode*> members();
  [[nodiscard]] const std::string& site_of(const SimNode& node) const;
  void start(SimNode& node);
  void wait_for(const std::function<bool()>& done, Duration at_most, const char* otherwise);
  void become_alike();
  void run_for(Duration time);

  Random random_;
  Scenario scenario_;
  std::vector<std::string> sites_;  // the site of each node, in the order of Cluster::nodes()
  bool is_local_ = false;           // both R and W are `local`
  bool repairs_ = false;            // hints and anti-entropy are on
  Cluster cluster_;
  EpochWatch watch_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<RegisterClients> registers_;
  std::vector<Instant> crashes_;
  bool has_first_owners_ = true;  // no node has taken its hints away with it
  SimNode* dead_ = nullptr;
  std::optional<Violation> bad_;
  Tally tally_;
};

}  // namespace coterie::sim
