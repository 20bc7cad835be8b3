#pragma once

#include <string>

#include "base/env/file.h"
#include "base/error.h"

namespace coterie {

/// Stores the cluster name in this node's data directory. `belongs` is true if the node is already
/// a member. A member cannot change the name, because the other nodes would then reject it. Errors:
/// refused (a member's `name` differs from the stored one), io.
[[nodiscard]] Result<void> keep_cluster_name(FileSystem& files, const std::string& name,
                                             bool belongs);

}  // namespace coterie
