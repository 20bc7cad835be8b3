#pragma once

#include <expected>
#include <string>

#include "tools/cluster_admin/session.h"

namespace coterie::admin_tool {

/// Queries all nodes and returns the JSON that `cluster-admin status --json` prints. If the node
/// given with --node does not answer, prints the error and returns an exit code instead.
[[nodiscard]] std::expected<std::string, int> status_of_all(const Options& options);

}  // namespace coterie::admin_tool
