#pragma once

#include <string>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

/// The handlers for /v1/compact, which give unused disk space back to the file system.
namespace coterie::admin {

/// Returns the JSON answer to GET /v1/compact: the size of this node's tables, and the progress of
/// the running compaction or the result of the last one.
[[nodiscard]] std::string compact_document(const NodeStatus& status);

/// Answers a POST with the body {"action": "compact" | "cancel"}. Errors: invalid_argument,
/// unavailable.
[[nodiscard]] Result<std::string> act_on_compact(const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
