#pragma once

#include "node/admin/metrics_page.h"
#include "node/node.h"

namespace coterie::admin {

/// Writes the metrics about the node's shards and about ownership changes.
void write_shards(Page& page, const NodeStatus& status);

}  // namespace coterie::admin
