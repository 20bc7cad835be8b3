#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/ports/admin/health/verdict.h"
#include "node/process/node.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// The true condition of a node. A `filling` disk has no free space, but a shard still takes writes
/// with the space that it has reserved. The copies of a node that is worse off take no writes.
enum class Condition : std::uint8_t { sound, filling, full, hung, failed, down };

/// Compares the status and the readiness of every member with the faults of the simulated world.
/// It does not use copy_health(). It knows no faults of links, so they must be sound while it runs.
class StatusWatch {
 public:
  /// Status must show a condition that has lasted this long.
  static constexpr Duration promised = 10s;

  explicit StatusWatch(Scene& scene) : scene_(scene) {}

  void start();
  void stop() { is_on_ = false; }
  /// Waits until every member is ready, and says that all copies count. All faults must have ended.
  void expect_all_well();

  [[nodiscard]] Condition condition_of(const SimNode& node) const;
  /// Returns whether the sound nodes, without `stopped`, are a majority of each partition's owners.
  /// They must also be one in each site. `stopped` may be null.
  [[nodiscard]] bool has_quorums_without(const SimNode* stopped) const;
  /// Returns the members that own partitions, in a random order.
  [[nodiscard]] std::vector<SimNode*> owners(Random& random) const;

 private:
  struct Track {
    Condition condition = Condition::sound;
    Instant since;
  };

  void tick();
  /// Returns the node's condition if it has lasted for the promised time, and otherwise `filling`,
  /// for which nothing is demanded.
  [[nodiscard]] Condition lasting_condition(NodeId node) const;
  void check_names(const SimNode& observer, const Epoch& epoch, const admin::Verdict& verdict);
  void check_tolerance(const SimNode& observer, const Epoch& epoch, const admin::Verdict& verdict);
  void check_readiness(const SimNode& node, const NodeStatus& status);
  /// Returns an empty string if the node says that all is well.
  [[nodiscard]] std::string complaint_of(const SimNode& node) const;
  void complain(const char* rule, const SimNode& observer, const std::string& story);

  Scene& scene_;
  std::map<NodeId, Track> tracks_;
  /// The ring in which all was last well. It is empty again once a node has been down.
  std::optional<EpochContents> well_in_;
  bool is_on_ = false;
};

/// Returns what the node's admin port works with. The node must be ready.
[[nodiscard]] NodeStatus node_status_of(const SimNode& node);

}  // namespace coterie::sim
