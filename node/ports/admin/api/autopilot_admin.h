#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

/// The route /v1/autopilot, and what other documents say about the autopilot. All functions need a
/// `status.view` that is not null.
namespace coterie::admin {

/// Answers GET /v1/autopilot. It asks all nodes, and shows only the keys that the user may read.
[[nodiscard]] Result<std::string> look_at_autopilot(const NodeStatus& status,
                                                    const HttpRequest& request,
                                                    const Source& source, WallTime now);

/// Answers POST /v1/autopilot: changes the policy, and then answers like GET. Errors:
/// invalid_argument for an unknown field or a bad value; those of Source::order.
[[nodiscard]] Result<std::string> set_autopilot(const NodeStatus& status,
                                                const HttpRequest& request, const Source& source,
                                                WallTime now);

/// Returns the JSON text of the field "autopilot" of /v1/status. It asks no other node.
[[nodiscard]] std::string autopilot_summary(const NodeStatus& status, WallTime now);

/// Returns the JSON text of the field "balancing" of /v1/changes.
[[nodiscard]] std::string balancing_text(const NodeStatus& status, const HttpRequest& request,
                                         const Source& source, const topology::Answer& answer);

/// Returns the holds of this node's last look, or null unless this node is the member that looks
/// most often. The holds of the other members may be many minutes old.
[[nodiscard]] const std::vector<autopilot::Hold>* fresh_holds(const NodeStatus& status);

}  // namespace coterie::admin
