#pragma once

#include <string>

#include "tools/cluster_admin/session.h"

/// Functions that tell the user what is lost if a dead node is removed from the cluster.
namespace coterie::admin_tool {

/// Returns true if the document of /v1/status says that a disk of the node has failed or hangs.
[[nodiscard]] bool has_bad_disk_in(const std::string& status, const std::string& node);

/// Describes what would be lost if `node` were removed. `status` is a /v1/status document and
/// `ring` a /v1/ring document. Error: `corrupt` if either is malformed.
[[nodiscard]] Result<std::string> removal_text(const std::string& status, const std::string& ring,
                                               const std::string& node);

/// Prints what will be lost. Unless `is_sure` is true, the user must then confirm the removal at
/// the terminal. Returns exit_well if the node may be removed.
int confirm_removal(const Options& options, const std::string& node, bool is_sure);

}  // namespace coterie::admin_tool
