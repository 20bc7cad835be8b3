#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

namespace coterie::admin_tool {

/// The names of the files in each node's directory in a local cluster.
inline constexpr const char* local_config_file = "node.toml";
inline constexpr const char* local_log_file = "node.log";
inline constexpr const char* local_process_file = "node.pid";
/// The name of the file of sides (NetworkCut), which lies beside the nodes' directories.
inline constexpr const char* local_sides_file = "sides";

/// The process of one node of a local cluster. The object holds a pidfd, so its signals never reach
/// a later process that has the same id.
class LocalProcess {
 public:
  /// Starts coterie-node in a node's directory. The node keeps running when the terminal is closed.
  /// `program` is an absolute path, or empty for the usual program.
  [[nodiscard]] static Result<LocalProcess> start(const std::filesystem::path& directory,
                                                  const std::string& program);
  /// Returns the node that runs in this directory, or nullopt if none does.
  [[nodiscard]] static std::optional<LocalProcess> find(const std::filesystem::path& directory);
  /// Returns the nodes that start() has started in any folder of a cluster's directory. This also
  /// finds a node whose pid file was never written, or whose folder was deleted.
  [[nodiscard]] static std::vector<LocalProcess> find_all(const std::filesystem::path& cluster);

  [[nodiscard]] int id() const { return id_; }
  /// Returns false if the node was started by hand or by an earlier release.
  [[nodiscard]] bool obeys_cuts() const;
  void send(int signal_number) const;
  /// Waits for the process to exit. Returns false if it is still running after the timeout
  /// `patience`.
  [[nodiscard]] bool ends_within(std::chrono::milliseconds patience) const;

 private:
  explicit LocalProcess(int id);

  int id_;
  FileDescriptor handle_;
};

}  // namespace coterie::admin_tool
