#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "ring/epoch.h"
#include "ring/transition/step.h"
#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// Looks at the epochs, fences and copies of all nodes while owners change. It reports these
/// errors:
/// - There are two epochs with the same number, or an epoch that must not follow the one before it.
///   For example, a partition is in two changes at once, or a stage was left out.
/// - A stage ended too early. So few owners had fenced it that requests of the older stage could
///   still reach a quorum.
/// - A new owner answers reads, but has not copied all that it needs.
/// - The copy of an old owner shrinks while the change is under way.
class EpochWatch {
 public:
  explicit EpochWatch(Cluster& cluster) : cluster_(cluster) {}

  /// Call this after every event. If a node shows an epoch that no node has shown before, returns
  /// this node, and otherwise null. The call is cheap while there is no new epoch.
  [[nodiscard]] SimNode* look();
  /// Checks that no copy shrinks. Call this now and then.
  void look_at_copies();
  /// Forgets what was seen of the node. Call this when the node may lose unsynced data, or gets old
  /// data.
  void forget(const SimNode& node);

  /// Returns the newest epoch that any node has shown, or null if there is none yet.
  [[nodiscard]] const std::shared_ptr<const Epoch>& newest() const { return newest_; }
  /// Returns true if all these nodes serve with the newest epoch, and see each other alive.
  [[nodiscard]] bool are_alike(const std::vector<SimNode*>& all) const;
  /// Returns null if no node has shown this epoch.
  [[nodiscard]] std::shared_ptr<const Epoch> find(std::uint64_t number) const;
  [[nodiscard]] const std::optional<Violation>& bad() const { return bad_; }

  /// Returns whether the running nodes meet all conditions for the next stage of the change.
  /// Aborting the change is not meant here.
  [[nodiscard]] bool is_ready(const Change& change) const;

 private:
  void take(const SimNode& node, const std::shared_ptr<const Epoch>& epoch);
  void check_barriers(const Epoch& before, const Epoch& after);
  void check_fences(const Epoch& before, const Change& change, PartitionId partition);
  void check_coverage(const Epoch& before, const Change& change, PartitionId partition);
  [[nodiscard]] transition::Evidence evidence(const Epoch& epoch, const Change& change,
                                              PartitionId partition) const;

  Cluster& cluster_;
  std::map<NodeIndex, const Epoch*> seen_;
  std::map<std::uint64_t, std::shared_ptr<const Epoch>> epochs_;
  std::shared_ptr<const Epoch> newest_;
  /// The largest number of records that each owner's copy has had during the change.
  std::map<std::pair<NodeIndex, PartitionId>, std::uint64_t> held_;
  std::optional<Violation> bad_;
};

}  // namespace coterie::sim
