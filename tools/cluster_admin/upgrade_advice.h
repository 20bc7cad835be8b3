#pragma once

#include <string>

#include "base/error.h"

namespace coterie::admin_tool {

/// A node cannot say that it is too old for a command, because it does not know the command. So if
/// the node that has refused with `error` runs an older release than this tool, this returns a text
/// that says so, and names the nodes to upgrade. Otherwise it returns the error's own text.
/// `members` is that node's /v1/members document. `lacks_path` is true if it does not have the path
/// of the request.
[[nodiscard]] std::string with_upgrade_advice(const Error& error, bool lacks_path,
                                              const std::string& members);

}  // namespace coterie::admin_tool
