#pragma once

#include "node/admin/metrics_page.h"

namespace coterie::admin {

/// Writes the metrics of node/activity: the resources of the process, and the times of requests.
void write_activity(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
