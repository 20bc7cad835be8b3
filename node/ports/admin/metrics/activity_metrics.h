#pragma once

#include "node/ports/admin/metrics/metrics_page.h"

namespace coterie::admin {

/// Writes the metrics collected by node/service/activity: the process's resource usage and request
/// latencies.
void write_activity(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
