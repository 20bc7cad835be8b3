#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/transition/configuration.h"
#include "ring/transition/sources.h"

namespace coterie::transition {

/// The steps of a change after it was opened. Each step is a new epoch.
enum class Step : std::uint8_t { cut_over, finish, abort, end_abort };

/// Returns the stage in which the step is allowed.
[[nodiscard]] Stage stage_before(Step step);

/// Facts about what the owners of a partition have made durable. A fact stays true, so the facts
/// can be collected one after the other.
struct Evidence {
  struct Coverage {
    NodeId new_owner;
    /// The old owner whose records `new_owner` has copied completely, up to the fence that the old
    /// owner made when the change opened.
    NodeId source;
  };
  std::vector<NodeId> fenced;  ///< owners with a durable fence for the current configuration
  std::vector<Coverage> covered;
  /// Owners that an operator has declared dead. They count as fenced, because they never answer
  /// again.
  std::vector<NodeId> removed;
};

/// The reasons why a step cannot be proposed yet, for people and for the code that drives the
/// change.
struct Missing {
  bool is_wrong_stage = false;
  /// Owners that have no fence yet. At least `old_fences` old owners and `new_fences` new owners of
  /// this list must make one before the step can begin.
  std::vector<NodeId> unfenced;
  std::size_t old_fences = 0;
  std::size_t new_fences = 0;
  std::vector<NodeId> uncovered;  ///< new owners that still need records from old ones

  [[nodiscard]] bool is_nothing() const {
    return !is_wrong_stage && old_fences == 0 && new_fences == 0 && uncovered.empty();
  }
};

/// Returns how many owners of a group must have a fence before the next stage may begin. The owners
/// without a fence are then too few to form a read or write quorum of an earlier stage.
[[nodiscard]] std::size_t fences_needed(std::size_t replicas, SmallestQuorums smallest);

/// Returns what the partition still lacks before `step` may be proposed. A step needs all
/// partitions of its change to be ready.
[[nodiscard]] Missing missing_for(Step step, const Configuration& configuration,
                                  const Evidence& evidence, SmallestQuorums smallest);

}  // namespace coterie::transition
