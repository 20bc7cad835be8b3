#pragma once

#include <optional>

#include "ring/autopilot/situation.h"

namespace coterie::autopilot {

/// Aborts a change that the autopilot has opened, if a node that should receive data stays away.
/// The change could never end without that node.
[[nodiscard]] std::optional<Step> abort_stuck_change(Situation& situation);

/// Replaces a member that has been dead for long enough by a spare, or removes it.
[[nodiscard]] std::optional<Step> heal(Situation& situation);

}  // namespace coterie::autopilot
