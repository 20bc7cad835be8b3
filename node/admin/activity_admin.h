#pragma once

#include <string>

#include "node/admin/http_door.h"
#include "node/node.h"

/// The route /v1/activity (docs/metrics.md, The activity of all nodes).
namespace coterie::admin {

/// Returns the sum of the reports of a node's shards.
[[nodiscard]] activity::Report requests_of(const NodeStatus& status);
/// Returns the bytes of all TCP connections and gossip packets, without those of the admin door.
[[nodiscard]] Traffic traffic_of(const NodeStatus& status);

/// Returns the activity report of this node as JSON, with all keys.
[[nodiscard]] std::string activity_report(const NodeStatus& status);

/// Joins the reports of all nodes. It shows a key only if `may_read` allows that.
[[nodiscard]] std::string activity_document(const NodeStatus& status,
                                            const activity::NodeReports& reports,
                                            const MayRead& may_read, WallTime now);

}  // namespace coterie::admin
