#pragma once

#include <string>
#include <vector>

#include "tools/cluster_admin/commands/waiting.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::admin_tool {

/// Returns the scrub progress of the nodes in `ids`. `merged` contains the /v1/scrub documents of
/// several nodes. Error: `corrupt` if `merged` is malformed.
[[nodiscard]] Result<Progress> scrub_progress(const std::string& merged,
                                              const std::vector<std::string>& ids);
/// Formats the /v1/scrub documents of several nodes. Rendered::is_well is true if all nodes
/// answered, their latest scrubs found no damage, and no damaged record waits for a good copy.
[[nodiscard]] Result<Rendered> scrub_view(const std::string& merged, bool use_color);

/// Returns the nodes to ask: the node that `target` names, or all members if `target` is empty.
[[nodiscard]] std::expected<Members, int> asked_members(const Options& options,
                                                        const std::string& target);

}  // namespace coterie::admin_tool
