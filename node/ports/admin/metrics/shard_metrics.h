#pragma once

#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node.h"

namespace coterie::admin {

/// Writes the metrics about the node's shards and about ownership changes.
void write_shards(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
