#pragma once

#include <cstddef>
#include <filesystem>
#include <span>
#include <string_view>
#include <vector>

#include "tools/cluster_admin/local/local_cluster.h"

/// Cuts the network between the nodes of a local cluster. Each node is on one side, and reaches
/// only the nodes of that side. The nodes read their sides from one file (NetworkCut).
namespace coterie::admin_tool {

/// Sets LocalNode::side from the file in the cluster's directory. Without the file there is no cut.
void read_local_sides(const std::filesystem::path& directory, std::span<LocalNode> nodes);
/// Writes the nodes' sides into that file. Running nodes obey them at once.
[[nodiscard]] Result<void> write_local_sides(const std::filesystem::path& directory,
                                             std::span<const LocalNode> nodes);
/// Returns the numbers of the nodes on each side, or nothing if there is no cut.
[[nodiscard]] std::vector<std::vector<std::size_t>> local_sides(std::span<const LocalNode> nodes);

/// Separates the nodes and sites in `names`, such as "1,2" or "west", from all other nodes. If
/// `names` is empty, separates all sites from each other. Earlier cuts stay. Errors:
/// invalid_argument if the names are wrong; refused if a running node would ignore the cut.
[[nodiscard]] Result<void> cut_local_cluster(LocalCluster& cluster, std::string_view names);
/// Ends all cuts. Does not wait until the nodes see each other.
[[nodiscard]] Result<void> heal_local_cluster(LocalCluster& cluster);

}  // namespace coterie::admin_tool
