#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/change_operators.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/tally.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// In runs from this seed on, the change also gives the cluster another number of copies.
inline constexpr std::uint64_t first_with_resize = 1'000'000;

/// A simulated world in which the owners of partitions change while clients write. Nodes crash,
/// lose unsynced data, come back, or die for good. Some come back with an old data directory or an
/// empty one. Operators pause the change, abort it, or ask for another one. In the end the change
/// must be over. Every acknowledged write must be readable, whichever node is down.
class Changes {
 public:
  explicit Changes(std::uint64_t seed);

  void listen(const Story::Line& line) { cluster_.story().listen(line); }
  [[nodiscard]] std::optional<Violation> run();
  [[nodiscard]] const Tally& tally() const { return tally_; }

 private:
  using Wish = ChangeGoal::Wish;
  /// A moment at which the test crashes a node: just before or just after the change enters a
  /// stage.
  struct Aim {
    Stage entered = Stage::open;  // `stable` means that the change ends
    bool is_before = false;
    bool is_abort = false;  // aborts the change instead of crashing a node; needs is_before
  };

  // The phases of a run.
  [[nodiscard]] static Wish draw_wish(Random& random);
  [[nodiscard]] Cluster::Settings draw_cluster();
  void draw_resize(Cluster::Settings& settings);
  void choose();
  void write();
  void issue(OperationKind kind, KeyIndex key, SimNode& node);
  void trouble(Duration time);
  void crash_some();
  void start_some(double chance);
  void settle();
  void judge(std::uint64_t change);
  void let_hints_go();
  void come_back();
  void refill();
  void read_all();
  void judge_registers();

  // Losses of nodes and of their data.
  void note_damage();
  void lose_for_good();
  void start_removed();
  void make_forget();

  // Starts and crashes of nodes at chosen moments.
  void start(SimNode& node);
  void crash(SimNode& node);
  void run_for(Duration time);
  bool run_until(const std::function<bool()>& done, Duration at_most);
  void on_new_epoch(SimNode& node);
  void look_closely();
  [[nodiscard]] bool must_not_serve(const SimNode& node) const;
  void look_at_banned();
  void draw_aims();
  void become_alike();
  [[nodiscard]] std::vector<SimNode*> members() const;
  [[nodiscard]] SimNode* some_member(bool is_up);
  void tell(const std::string& what) { cluster_.story().tell("people", what); }

  std::uint64_t seed_;
  Random random_;
  ChangeGoal goal_;
  bool is_sloppy_ = false;
  bool uses_interval_ = false;
  bool writes_all_ = false;  // all buckets have W = N and R = 1
  bool has_restores_ = false;
  Cluster cluster_;
  EpochWatch watch_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<RegisterClients> registers_;  // null without a linearizable bucket
  std::map<KeyIndex, OperationIndex> last_;

  /// The node that loses data: it gets an old data directory or an empty one.
  struct Forgetful {
    SimNode* node = nullptr;
    std::optional<SimNode::Copy> copy;
    // The node has run again since `copy` was made, and the other nodes know that.
    bool is_copy_old = false;
    bool is_put_back = false;
  };
  Forgetful forgetful_;
  /// What was last seen of the node that must not serve.
  struct Banned {
    // The time since which it has been serving requests, although another node knows that it must
    // not. Empty if it does not.
    std::optional<Instant> serving_since;
    // Whether it could still answer, although it knew itself that it must not.
    bool answers = false;
  };
  Banned banned_;
  std::vector<Aim> aims_;
  Instant looked_;
  std::optional<Violation> bad_;
  Tally tally_;
  ChangeOperators operators_;
};

}  // namespace coterie::sim
