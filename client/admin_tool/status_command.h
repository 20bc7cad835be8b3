#pragma once

#include <expected>
#include <string>

#include "client/admin_tool/talk.h"

namespace coterie::admin_tool {

/// Asks all nodes, and returns the document of `cluster-admin status --json`. If the node that
/// --node names does not answer, prints the error and returns the exit code.
[[nodiscard]] std::expected<std::string, int> status_of_all(const Options& options);

}  // namespace coterie::admin_tool
