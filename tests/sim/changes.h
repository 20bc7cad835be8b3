#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/plan/staged.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/shuffled_owners.h"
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
  /// The kind of change that the operators want.
  enum class Wish : std::uint8_t { shuffle, join, leave, replace, replace_dead, remove };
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

  // What operators do to the ring and to the nodes.
  void note_damage();
  void lose_for_good();
  void start_removed();
  void make_forget();
  [[nodiscard]] std::optional<EpochContents> wanted(const Epoch& base);
  [[nodiscard]] EpochContents shuffled(const Epoch& base) {
    return with_shuffled_owners(base, is_dead_ ? leaver_id_ : NodeId{}, random_);
  }
  void open();
  void compete(SimNode& one, const EpochContents& contents);
  void interfere();
  void abort_now();
  void take_out();
  void declare_dead();
  void propose(SimNode& node, EpochContents contents, std::string what);
  [[nodiscard]] bool is_fulfilled() const;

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
  Wish wish_;
  bool is_sloppy_ = false;
  bool uses_interval_ = false;
  bool writes_all_ = false;  // all buckets have W = N and R = 1
  bool has_restores_ = false;
  std::uint32_t new_replicas_ = 0;  // the number of copies that the operators want; 0: no other
  Cluster cluster_;
  EpochWatch watch_;
  History history_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<RegisterClients> registers_;  // null without a linearizable bucket
  std::map<KeyIndex, OperationIndex> last_;

  SimNode* leaver_ = nullptr;    // the node that the change takes out, or null
  NodeId leaver_id_;             // stays the same if the node is wiped and gets a new id
  SimNode* newcomer_ = nullptr;  // the node that the change adds, or null
  bool is_dead_ = false;         // the leaver has crashed for good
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
  bool has_aborted_ = false;  // a change was aborted and had no effect
  std::optional<Violation> bad_;
  Tally tally_;
};

}  // namespace coterie::sim
