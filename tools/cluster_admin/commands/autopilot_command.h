#pragma once

#include "tools/cluster_admin/session.h"

namespace coterie::admin_tool {

/// Returns exit_well if the node that --node names knows the autopilot and balancing. Otherwise
/// prints an error, and returns the exit code.
[[nodiscard]] int check_autopilot_support(const Options& options);

}  // namespace coterie::admin_tool
