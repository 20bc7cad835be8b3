#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/ids.h"
#include "base/instant.h"
#include "node/ports/admin/api/feed_reports.h"
#include "node/ports/admin/health/verdict.h"
#include "node/process/node.h"

/// These functions return the JSON documents of the admin door. docs/reference/admin-api.md
/// describes them. Each begins with "format": 1. Later versions may add fields to a format, but
/// never remove or change one.
namespace coterie::admin {

/// Returns the status of this node and the cluster as JSON. `now` is this node's wall-clock time.
[[nodiscard]] std::string status_document(const NodeStatus& status, const Verdict& verdict,
                                          WallTime now, std::span<const FeedReport> feeds = {});
[[nodiscard]] std::string members_document(const NodeStatus& status);
/// Returns a JSON description of one partition, or of all partitions if `partition` is nullopt.
/// `status.view` must be set.
[[nodiscard]] std::string ring_document(const NodeStatus& status,
                                        std::optional<PartitionId> partition);
/// Returns the answer to a health check. Call this only if the node can serve requests.
[[nodiscard]] std::string health_document(const NodeStatus& status);
[[nodiscard]] std::string liveness_document(const NodeStatus& status);
[[nodiscard]] std::string config_document(const Config& config);
[[nodiscard]] std::string error_document(const Error& error);

}  // namespace coterie::admin
