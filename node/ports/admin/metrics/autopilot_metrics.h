#pragma once

#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Writes the metrics of the autopilot. Most exist only once the node has an epoch.
void write_autopilot(Page& page, const NodeStatus& status, WallTime now);

}  // namespace coterie::admin
