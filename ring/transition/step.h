#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/transition/configuration.h"
#include "ring/transition/sources.h"

namespace coterie::transition {

/// The steps that can follow the opening of a change of owners. Each step creates a new epoch.
enum class Step : std::uint8_t { cut_over, finish, abort, end_abort };

/// Returns the stage that a change must be in for `step` to be allowed.
[[nodiscard]] Stage stage_before(Step step);

/// Facts about what the owners of a partition have made durable. These facts never become false, so
/// they need not all be collected at the same moment.
struct Evidence {
  struct Coverage {
    NodeId new_owner;
    /// An old owner whose records `new_owner` has finished copying. This covers every record that
    /// the old owner stored before it set its first fence for this change.
    NodeId source;
  };
  std::vector<NodeId> fenced;  ///< owners with a durable fence for the current configuration
  std::vector<Coverage> covered;
  /// Owners that an operator has declared dead. They count as fenced, because they never answer
  /// again.
  std::vector<NodeId> removed;
  /// True if the autopilot has removed them. It cannot tell a dead node from one that is cut off,
  /// so the other owners must have enough fences on their own, or all have one.
  bool may_removed_run = false;
};

/// The reasons why the next step of a change cannot be proposed yet. They are shown to operators
/// and used by the code that drives the change.
struct Missing {
  bool is_wrong_stage = false;
  /// Owners that have no fence yet. At least `old_fences` old owners and `new_fences` new owners
  /// from this list must set their fence before the step can begin.
  std::vector<NodeId> unfenced;
  std::size_t old_fences = 0;
  std::size_t new_fences = 0;
  std::vector<NodeId> uncovered;  ///< new owners that still need records from old ones

  [[nodiscard]] bool is_nothing() const {
    return !is_wrong_stage && old_fences == 0 && new_fences == 0 && uncovered.empty();
  }
};

/// Returns how many of `replicas` owners must have a fence before the next stage may begin. The
/// owners without a fence must be too few to form a read or write quorum for an earlier stage. For
/// example, with 3 owners and R = W = 2, two need a fence. Old and new owners are counted
/// separately.
[[nodiscard]] std::size_t fences_needed(std::size_t replicas, SmallestQuorums smallest);

/// Returns the fences and record transfers that one partition still needs before its change of
/// owners may take `step`. The step is proposed only when every partition in the change is ready.
[[nodiscard]] Missing missing_for(Step step, const Configuration& configuration,
                                  const Evidence& evidence, SmallestQuorums smallest);

}  // namespace coterie::transition
