#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/admin_tool/local_config.h"
#include "client/admin_tool/local_process.h"

namespace coterie::admin_tool {

inline constexpr std::size_t local_nodes_most = 32;

struct LocalNode {
  std::size_t number = 0;  ///< the first node is 1
  std::filesystem::path directory;
  /// The node's settings, or why they cannot be read. The node can be stopped in both cases.
  Result<LocalConfig> config;
  std::optional<LocalProcess> process;  ///< nullopt if the node does not run

  [[nodiscard]] std::string name() const { return "node " + std::to_string(number); }
};

/// The directory of a cluster on this machine. It has a folder for each node: node1, node2 and so
/// on. While this object lives, other commands for the same directory wait.
class LocalCluster {
 public:
  /// Opens the cluster in a directory. A missing or empty directory becomes a cluster without nodes
  /// if `may_create` is true, and gives `not_found` if not. Returns `refused` if the directory has
  /// files but no cluster.
  [[nodiscard]] static Result<LocalCluster> open(const std::filesystem::path& directory,
                                                 bool may_create);

  [[nodiscard]] const std::filesystem::path& directory() const { return directory_; }
  [[nodiscard]] std::span<LocalNode> nodes() { return nodes_; }

  /// Writes the files of further nodes, until the cluster has `count` nodes.
  [[nodiscard]] Result<void> grow(std::size_t count, bool wants_free_ports);
  /// Kills all nodes and deletes their folders. Other files in the directory stay.
  [[nodiscard]] Result<void> erase();

 private:
  [[nodiscard]] std::filesystem::path folder_of(std::size_t number) const;
  void read_next_node();

  std::filesystem::path directory_;
  FileDescriptor lock_;
  std::vector<LocalNode> nodes_;
};

/// Starts those of the nodes that do not run. Does not wait until they serve requests.
[[nodiscard]] Result<void> start_local_nodes(std::span<LocalNode> nodes);
/// Sends a signal to the nodes, and waits until they have ended.
[[nodiscard]] Result<void> end_local_nodes(std::span<LocalNode> nodes, int signal_number);

}  // namespace coterie::admin_tool
