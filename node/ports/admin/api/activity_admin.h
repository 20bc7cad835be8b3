#pragma once

#include <string>

#include "node/ports/admin/http/http_server.h"
#include "node/process/node.h"

/// The route /v1/activity (docs/reference/metrics.md, The activity of all nodes).
namespace coterie::admin {

/// Returns a node's request statistics, summed over all its shards.
[[nodiscard]] activity::Report requests_of(const NodeStatus& status);
/// Returns the node's total TCP and gossip traffic in bytes, excluding the admin door.
[[nodiscard]] Traffic traffic_of(const NodeStatus& status);

/// Returns this node's activity report as JSON, without hiding any keys.
[[nodiscard]] std::string activity_report(const NodeStatus& status);

/// Merges the activity reports of all nodes into one JSON document. Shows only the keys that
/// `may_read` allows.
[[nodiscard]] std::string activity_document(const NodeStatus& status,
                                            const activity::NodeReports& reports,
                                            const MayRead& may_read, WallTime now);

}  // namespace coterie::admin
