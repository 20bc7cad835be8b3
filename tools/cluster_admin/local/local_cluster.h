#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/cluster_admin/local/local_config.h"
#include "tools/cluster_admin/local/local_process.h"

namespace coterie::admin_tool {

inline constexpr std::size_t local_nodes_most = 32;

struct LocalNode {
  std::size_t number = 0;  ///< the number in the node's folder name: 1 for node1, and so on
  std::filesystem::path directory;
  /// The node's settings, or why they cannot be read. Stopping the node does not need its settings.
  Result<LocalConfig> config;
  std::optional<LocalProcess> process;  ///< the node's process; nullopt if the node is not running
  std::uint8_t side = 0;                ///< the node reaches only the nodes that have the same side

  [[nodiscard]] std::string name() const { return "node " + std::to_string(number); }
};

/// The directory of a cluster on this machine, with a folder for each node: node1, node2 and so on.
/// This object locks the directory, so other commands that use it have to wait.
class LocalCluster {
 public:
  /// Opens the cluster in a directory. If the directory is missing or empty, creates a cluster with
  /// no nodes when `may_create` is true, and fails with `not_found` otherwise. Fails with `refused`
  /// if the directory contains files but no cluster.
  [[nodiscard]] static Result<LocalCluster> open(const std::filesystem::path& directory,
                                                 bool may_create);

  [[nodiscard]] const std::filesystem::path& directory() const { return directory_; }
  [[nodiscard]] std::span<LocalNode> nodes() { return nodes_; }

  /// Creates the files for additional nodes until the cluster has `count` nodes, and the profile.
  /// `sites` is empty, or has the site of each node.
  [[nodiscard]] Result<void> grow(std::size_t count, bool wants_free_ports,
                                  std::span<const std::string> sites);
  /// Kills all nodes, and deletes the cluster's files, its directory, and the parents that open()
  /// has made for it. Other files stay, with the directories that hold them. Returns the names of
  /// the other files in the cluster's directory.
  [[nodiscard]] Result<std::vector<std::string>> erase();

 private:
  /// Returns false if another command has deleted the cluster meanwhile.
  [[nodiscard]] Result<bool> lock(bool may_create);
  void remove_directory() const;
  void read_next_node();

  std::filesystem::path directory_;
  FileDescriptor lock_;
  std::vector<LocalNode> nodes_;
  std::vector<LocalConfig> planned_;  // keeps the ports of new nodes reserved
};

/// Starts the nodes that are not running yet. Does not wait until they serve requests. `program`
/// is as in LocalProcess::start().
[[nodiscard]] Result<void> start_local_nodes(std::span<LocalNode> nodes,
                                             const std::string& program = "");
/// Sends a signal to the nodes, and waits until they have exited.
[[nodiscard]] Result<void> end_local_nodes(std::span<LocalNode> nodes, int signal_number);
/// Kills each node that LocalProcess::find_all() finds, and waits until it has exited.
[[nodiscard]] Result<void> kill_all_local_nodes(const std::filesystem::path& cluster);
/// Kills all these nodes, and removes the secrets of the cluster's nodes, wherever they lie. The
/// cluster's directory may be gone.
[[nodiscard]] Result<void> erase_local_remains(const std::filesystem::path& cluster);

}  // namespace coterie::admin_tool
