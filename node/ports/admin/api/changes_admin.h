#pragma once

#include <string>

#include "base/error.h"
#include "base/log.h"
#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

/// These functions handle the admin door requests that operators use to change the ring.
namespace coterie::admin {

/// Answers GET /v1/changes with a JSON document that describes the staged and running changes.
/// Returns the error of Source::order if the control loop cannot provide them.
[[nodiscard]] Result<std::string> look_at_changes(const NodeStatus& status, const Source& source);

/// Answers POST /v1/changes. The body is a JSON object. Its "action" is stage, unstage, clear,
/// commit, abort, pause, resume, create_bucket, set_bucket, fence_buckets or force_lineage.
/// `status.view` must not be null. Errors: invalid_argument; not_found; refused; those of
/// Source::order. An order that would leave partitions without a quorum is also refused, unless
/// "force" is set.
[[nodiscard]] Result<std::string> act_on_changes(const NodeStatus& status,
                                                 const HttpRequest& request, const Source& source);

/// Answers POST /v1/drain and stops this node cleanly. `status.view` must not be null. Errors:
/// invalid_argument; refused if partitions would lose their quorum and "force" is not set.
[[nodiscard]] Result<std::string> drain(const NodeStatus& status, const HttpRequest& request,
                                        const Source& source);

/// Logs a warning if stopping this node will leave a partition without a quorum. Call it when the
/// node must stop anyway, such as on a signal. Any thread may call it; the check runs in the
/// background.
void warn_of_stop(Node& node, Log& log);

/// Explains why `node` should not stop or leave now: partitions would lose their quorum, because
/// other nodes are unreachable. Returns an empty string if the node can safely stop or leave.
[[nodiscard]] std::string why_needed(const NodeStatus& status, NodeId node);

}  // namespace coterie::admin
