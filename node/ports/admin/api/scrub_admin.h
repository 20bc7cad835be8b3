#pragma once

#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "node/transfer/scrub/scrub_status.h"

/// The handlers for /v1/scrub at the admin door, which report on and control the scrub.
namespace coterie::admin {

/// Combines the scrub status of all shards. If a scrub is running on any shard, the result shows it
/// as running. It leaves out the counters.
[[nodiscard]] transfer::ScrubStatus scrub_of(const std::vector<ShardStatus>& shards);

/// Returns the JSON answer to GET /v1/scrub: the progress of the running scrub and the results of
/// the last one. `now` is this node's wall clock.
[[nodiscard]] std::string scrub_document(const NodeStatus& status, WallTime now);

/// Answers a POST with the body {"action": "scrub" | "cancel"}. Errors: invalid_argument,
/// unavailable.
[[nodiscard]] Result<std::string> act_on_scrub(const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
