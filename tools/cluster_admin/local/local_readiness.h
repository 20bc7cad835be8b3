#pragma once

#include <span>

#include "tools/cluster_admin/local/local_cluster.h"
#include "tools/cluster_admin/session.h"

namespace coterie::admin_tool {

/// Waits until the running nodes serve requests and see the others on their side of any cut. If all
/// members are running and there is no cut, also waits until the cluster is healthy, so that the
/// user can safely stop a node. Prints progress to standard error. Errors: `unavailable` after a
/// one-minute timeout; `refused` if a node has exited (the message includes the last lines of its
/// log).
[[nodiscard]] Result<void> wait_for_local_nodes(const Options& options,
                                                std::span<const LocalNode> nodes);

}  // namespace coterie::admin_tool
