#pragma once

#include <span>

#include "client/admin_tool/local_cluster.h"
#include "client/admin_tool/talk.h"

namespace coterie::admin_tool {

/// Waits until the running nodes serve requests and see each other. If all members run, also waits
/// until the cluster is healthy, so that the user can safely stop a node. Prints progress on
/// standard error. Errors: `unavailable` after a minute; `refused` if a node has ended (the message
/// has the last lines of its log).
[[nodiscard]] Result<void> wait_for_local_nodes(const Options& options,
                                                std::span<const LocalNode> nodes);

}  // namespace coterie::admin_tool
