#pragma once

#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "node/transfer/hinted_handoff/handoff.h"

/// The handlers for /v1/handoff on the admin door. They report on and control hinted handoff.
namespace coterie::admin {

/// Combines the handoff status of all shards, but leaves out the counters. An owner that missed
/// writes has one entry for each kind of hint.
[[nodiscard]] transfer::HandoffStatus handoff_of(const std::vector<ShardStatus>& shards);

/// Returns the handoff status as JSON, in response to a GET. `now` is this node's wall-clock time.
[[nodiscard]] std::string handoff_document(const NodeStatus& status, WallTime now);

/// Answers a POST with the body {"action": "pause" | "resume" | "cancel", "target": a node's id}.
/// Errors: invalid_argument, refused, unavailable.
[[nodiscard]] Result<std::string> act_on_handoff(const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
