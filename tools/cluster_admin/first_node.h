#pragma once

#include <string>

#include "tools/cluster_admin/session.h"

namespace coterie::admin_tool {

/// Chooses the node to ask and the log-in, from the command line, the environment and the profile.
/// `options.node` holds what the user has typed for --node: an address, a name, an id or nothing.
/// Afterwards it is an address. Returns exit_well, or prints the error and returns the exit code.
int choose_first_node(Options& options, const std::string& typed_profile);

}  // namespace coterie::admin_tool
