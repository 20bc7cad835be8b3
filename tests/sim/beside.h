#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/plan/staged.h"
#include "tests/sim/changes.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// A simulated world in which several operators change the ring at the same time, each with plans
/// of their own. Nodes join, leave, are replaced, get new weights, and are removed as dead.
/// Meanwhile clients write, nodes crash, and operators pause, resume and abort changes. In the end
/// each change must have taken effect completely or not at all. Every acknowledged write must be
/// readable, whichever node is down.
class Beside {
 public:
  explicit Beside(std::uint64_t seed);

  void listen(const Story::Line& line) { cluster_.story().listen(line); }
  [[nodiscard]] std::optional<Violation> run();
  [[nodiscard]] const Tally& tally() const { return tally_; }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster();
  void write();
  void trouble(Duration time);
  void settle();
  void read_all();
  void issue(OperationKind kind, KeyIndex key, SimNode& node);

  // These do what operators do.
  void operate();
  [[nodiscard]] std::optional<EpochContents> wanted(const Epoch& base);
  [[nodiscard]] std::optional<EpochContents> moved_about(const Epoch& base);
  [[nodiscard]] std::optional<EpochContents> planned(const Epoch& base, plan::StagedChange change);
  [[nodiscard]] std::optional<EpochContents> without_dead(const Epoch& base);
  [[nodiscard]] std::optional<Member> newcomer();
  void lose_for_good();
  void interfere();
  void set_buckets();
  void resume_all();
  void propose(SimNode& node, EpochContents contents);

  // These start and crash nodes, and let time pass.
  void start(SimNode& node);
  void crash(SimNode& node);
  void run_for(Duration time);
  bool run_until(const std::function<bool()>& done, Duration at_most);
  void on_new_epoch();
  void judge(const Change& change, const Epoch& after);
  void become_alike();
  [[nodiscard]] std::vector<SimNode*> members() const;
  [[nodiscard]] SimNode* some_member(bool is_up);

  Random random_;
  // W may become 1. No node dies then, because it could have the only copy of a write.
  bool lowers_w_;
  Cluster cluster_;
  EpochWatch watch_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::map<KeyIndex, OperationIndex> last_;
  std::vector<SimNode*> spare_;  // nodes that have not joined yet
  SimNode* dead_ = nullptr;      // the node that crashed for good, or null
  Instant looked_;
  std::optional<Violation> bad_;
  Tally tally_;
};

}  // namespace coterie::sim
