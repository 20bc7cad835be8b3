#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/autopilot/load.h"
#include "tests/sim/autopilot/presence.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Judges each change of the ring that no simulated operator has proposed. It compares the epochs
/// with the true state of the world and with the true time, and not with what the nodes report.
class AutopilotWatch {
 public:
  /// The work that an operator has begun and not finished.
  struct Works {
    const SimNode* drained = nullptr;
    const SimNode* upgraded = nullptr;  ///< runs another version than the other members
    const SimNode* staged = nullptr;    ///< a staged change names this node
  };

  AutopilotWatch(Scene& scene, const AimedLoad& load)
      : scene_(scene), load_(load), presence_(scene.cluster) {}

  /// Checks each new epoch, from now until the run ends.
  void start();

  Works works;

 private:
  void look();
  void judge(const Epoch& before, const Epoch& after);
  void judge_removal(const Epoch& before, NodeId removed);
  void judge_zones(const Epoch& before, const Epoch& after, const Change& change);
  void judge_swings(const Epoch& before, const Change& change);
  void judge_budget(const Epoch& before, const Change& change, autopilot::ActionKind kind);
  void complain(const char* rule, const std::string& story);

  Scene& scene_;
  const AimedLoad& load_;
  Presence presence_;
  std::uint64_t judged_ = 0;  // the number of an epoch
  /// When balancing last gave a partition a new owner, and when another first owner. No run lasts
  /// a day.
  std::map<PartitionId, Instant> moved_at_;
  std::map<PartitionId, Instant> reordered_at_;
  /// The shares of all copies that have moved.
  double healed_ = 0;
  double balanced_ = 0;
  double moved_ = 0;
};

}  // namespace coterie::sim
