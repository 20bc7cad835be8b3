#pragma once

#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node.h"

namespace coterie::admin {

void write_index_metrics(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
