#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/epoch_watch.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/tally.h"

namespace coterie::sim {

/// The change that the operators want in a run of Changes, and the nodes that it concerns.
struct ChangeGoal {
  enum class Wish : std::uint8_t { shuffle, join, leave, replace, replace_dead, remove };

  Wish wish = Wish::shuffle;
  std::uint32_t new_replicas = 0;  ///< the wanted number of copies; 0 keeps the number
  SimNode* leaver = nullptr;       ///< the node that the change takes out, or null
  NodeId leaver_id = {};           ///< stays the same if the node is wiped and gets a new id
  SimNode* newcomer = nullptr;     ///< the node that the change adds, or null
  bool is_dead = false;            ///< the leaver has crashed for good
  bool has_aborted = false;        ///< a change was aborted and had no effect
};

/// Plays the operators in a run of Changes. They ask random members to propose epochs.
class ChangeOperators {
 public:
  struct Seams {
    Cluster& cluster;
    EpochWatch& watch;
    Random& random;
    Tally& tally;
    std::optional<Violation>& bad;
    /// Returns a random member that runs, or null.
    std::function<SimNode*()> running_member;
    std::function<void(SimNode&)> crash;
    std::function<void(const std::function<bool()>& done, Duration at_most)> run_until;
  };

  ChangeOperators(const ChangeGoal& goal, Seams seams) : goal_(goal), seams_(std::move(seams)) {}

  /// Asks for the wanted change. Sometimes the proposer crashes, or a rival asks for another one.
  void open();
  /// Lets an operator pause, resume or abort the change. At the same time, the nodes may be
  /// proposing its next stage.
  void interfere();
  /// Resumes the change of this epoch, if it is paused.
  void resume(const Epoch& epoch);
  void abort_now();
  /// Takes the leaving node out of the members when it owns nothing any more.
  void take_out();
  /// Marks the dead node as removed in all changes. Otherwise a change that began before the death
  /// would wait for this node's fence.
  void declare_dead();
  [[nodiscard]] bool is_fulfilled() const;

 private:
  using Wish = ChangeGoal::Wish;

  [[nodiscard]] std::optional<EpochContents> wanted(const Epoch& base);
  [[nodiscard]] EpochContents shuffled(const Epoch& base);
  void compete(SimNode& one, const EpochContents& contents);
  void propose(SimNode& node, EpochContents contents, std::string what);
  void run_for(Duration time);

  const ChangeGoal& goal_;
  Seams seams_;
};

}  // namespace coterie::sim
