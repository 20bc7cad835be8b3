#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "bench/verify/settings.h"
#include "tools/cluster_admin/local/local_cluster.h"

namespace coterie::bench::verify {

/// A cluster in a temporary folder. A child process guards it: when this object is destroyed, or
/// this program is killed, the guard kills the nodes and removes the folder.
class LocalNodes {
 public:
  using Node = admin_tool::LocalNode;

  explicit LocalNodes(const LocalSettings& settings) : settings_(settings) {}
  LocalNodes(const LocalNodes&) = delete;
  LocalNodes& operator=(const LocalNodes&) = delete;
  ~LocalNodes();

  /// Starts the cluster, and waits until it is healthy. Call it before any other thread runs.
  [[nodiscard]] Result<void> create();
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  [[nodiscard]] std::vector<Node>& nodes() { return nodes_; }
  /// Returns one kind of address of all running nodes.
  [[nodiscard]] Ports ports(Address admin_tool::LocalConfig::*port) const;

  /// Starts further nodes in these sites. They are the last of nodes(), and wait to be joined.
  [[nodiscard]] Result<void> add(const std::vector<std::string>& sites);
  [[nodiscard]] Result<void> kill(Node& node);
  /// Ends all faults: heals cuts, continues frozen nodes, and starts those that do not run.
  [[nodiscard]] Result<void> restore();
  /// Cuts the network as Node::side says.
  [[nodiscard]] Result<void> apply_sides();
  /// Forgets a killed node, and deletes its data.
  void discard(std::size_t index);
  [[nodiscard]] Result<void> wait_until_healthy();
  /// If a node has exited by itself, returns how, with the end of its log. It then counts as
  /// killed.
  [[nodiscard]] std::optional<std::string> take_exit();

 private:
  const LocalSettings& settings_;
  std::filesystem::path folder_;
  int guard_ = -1;
  FileDescriptor guard_pipe_;
  std::vector<Node> nodes_;
  std::size_t nodes_made_ = 0;
};

}  // namespace coterie::bench::verify
