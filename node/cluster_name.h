#pragma once

#include <string>

#include "base/env/file.h"
#include "base/error.h"

namespace coterie {

/// Stores the name of this node's cluster in its data directory. `belongs` says whether the node is
/// a member already. A member must keep the stored name, because other nodes would refuse it
/// otherwise. Errors: refused (`name` is not the stored one), io.
[[nodiscard]] Result<void> keep_cluster_name(FileSystem& files, const std::string& name,
                                             bool belongs);

}  // namespace coterie
