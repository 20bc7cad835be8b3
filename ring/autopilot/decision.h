#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ring/autopilot/balancer.h"
#include "ring/autopilot/observation.h"
#include "ring/autopilot_state.h"
#include "ring/epoch.h"
#include "ring/plan/plan.h"

namespace coterie::autopilot {

/// A reason why the autopilot does not do something that its policy allows.
struct Hold {
  /// A stable name for programs, such as "several_away" (docs/guides/autopilot.md lists them).
  std::string code;
  std::string text;  ///< says what waits, why, and what an operator can do
  /// False if the hold ends by itself, as a wait does. True if it may need an operator.
  bool needs_operator = false;

  bool operator==(const Hold&) const = default;
};

/// The next thing to do.
struct Step {
  Action action;
  /// The ordinary plan that the step commits. An abort has none.
  std::optional<plan::Plan> plan;
  std::shared_ptr<const Epoch> next;  ///< the epoch to propose; it records `action`
};

struct Decision {
  std::optional<Step> step = {};
  std::vector<Hold> holds = {};
  /// The loads of the members, and the partitions that are too hot to move. They are empty while a
  /// change is under way or a member is away.
  std::vector<MemberLoad> loads = {};
  std::vector<PartitionId> too_hot = {};
  std::uint32_t millionths_today = 0;  ///< the share of the data that has moved in 24 hours
};

/// Decides what the autopilot does next. Healing comes first, then joins, then balancing. The same
/// inputs give the same decision on every node. It ignores Policy::is_dry_run, so the caller must
/// not propose the step if that is set.
[[nodiscard]] Decision decide(const Epoch& epoch, const Observation& seen);

}  // namespace coterie::autopilot
