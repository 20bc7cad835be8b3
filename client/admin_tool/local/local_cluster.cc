#include "client/admin_tool/local/local_cluster.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <csignal>
#include <iterator>
#include <system_error>
#include <utility>

#include "base/env/posix/paths.h"
#include "client/admin_tool/local/local_cut.h"
#include "client/cli/profile.h"

namespace coterie::admin_tool {
namespace {

/// This file marks a directory as holding a local cluster. Each command holds a lock on the file
/// while working on the cluster.
constexpr const char* local_mark_file = "local-cluster";
constexpr auto local_stop_patience = std::chrono::seconds(60);

auto directory_failure(const std::filesystem::path& path, const std::error_code& error) {
  return fail(ErrorCode::io, "cannot use " + path.string() + ": " + error.message());
}

}  // namespace

Result<LocalCluster> LocalCluster::open(const std::filesystem::path& directory, bool may_create) {
  if (auto fit = check_directory_argument(directory); !fit) return std::unexpected(fit.error());
  std::error_code error;
  LocalCluster cluster;
  cluster.directory_ = std::filesystem::absolute(directory, error);
  const auto mark = cluster.directory_ / local_mark_file;
  const bool is_unused =
      !std::filesystem::exists(directory, error) || std::filesystem::is_empty(directory, error);
  if (is_unused && may_create) std::filesystem::create_directories(directory, error);
  if (error) return directory_failure(directory, error);
  if (is_unused && !may_create) {
    return fail(ErrorCode::not_found,
                "there is no local cluster in " + cluster.directory_.string());
  }
  if (!is_unused && !std::filesystem::is_regular_file(mark, error)) {
    return fail(ErrorCode::refused, cluster.directory_.string() +
                                        " is not empty, and is no local cluster; choose another "
                                        "--directory");
  }
  cluster.lock_ = FileDescriptor(::open(mark.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!cluster.lock_.is_open() || ::flock(cluster.lock_.get(), LOCK_EX) < 0) {
    return directory_failure(mark, {errno, std::generic_category()});
  }
  // Find the highest node number that has a folder. Search downwards, because the user may have
  // deleted a folder in the middle.
  std::size_t count = local_nodes_most;
  while (count > 0 && !std::filesystem::exists(cluster.folder_of(count), error)) --count;
  while (cluster.nodes_.size() < count) cluster.read_next_node();
  read_local_sides(cluster.directory_, cluster.nodes_);
  return cluster;
}

std::filesystem::path LocalCluster::folder_of(std::size_t number) const {
  return directory_ / ("node" + std::to_string(number));
}

void LocalCluster::read_next_node() {
  const auto folder = folder_of(nodes_.size() + 1);
  nodes_.push_back({.number = nodes_.size() + 1,
                    .directory = folder,
                    .config = read_local_config(folder),
                    .process = LocalProcess::find(folder)});
}

Result<void> LocalCluster::grow(std::size_t count, bool wants_free_ports,
                                std::span<const std::string> sites) {
  std::vector<LocalConfig> configs;
  for (const auto& node : nodes_) {
    if (!node.config) return std::unexpected(node.config.error());
    configs.push_back(*node.config);
  }
  if (auto planned = plan_local_nodes(configs, count, wants_free_ports); !planned) return planned;
  while (nodes_.size() < count) {
    const auto folder = folder_of(nodes_.size() + 1);
    std::error_code error;
    std::filesystem::create_directory(folder, error);
    if (error) return directory_failure(folder, error);
    if (!sites.empty()) configs[nodes_.size()].site = sites[nodes_.size()];
    if (auto written = write_local_config(folder, configs[nodes_.size()]); !written) return written;
    read_next_node();
  }
  return write_local_profile(directory_, configs);
}

Result<void> LocalCluster::erase() {
  if (auto ended = end_local_nodes(nodes_, SIGKILL); !ended) return ended;
  std::error_code error;
  for (; !nodes_.empty(); nodes_.pop_back()) {
    std::filesystem::remove_all(nodes_.back().directory, error);
    if (error) return directory_failure(nodes_.back().directory, error);
  }
  std::filesystem::remove(directory_ / tool::local_profile_file, error);
  std::filesystem::remove(directory_ / local_sides_file, error);
  // Remove the directory only if nothing but the marker file is left. If the user has other files
  // here, keep the marker too: a new cluster refuses a non-empty directory without one.
  if (std::distance(std::filesystem::directory_iterator(directory_, error), {}) == 1) {
    std::filesystem::remove(directory_ / local_mark_file, error);
    std::filesystem::remove(directory_, error);
  }
  return {};
}

Result<void> start_local_nodes(std::span<LocalNode> nodes, const std::string& program) {
  for (auto& node : nodes) {
    if (node.process) continue;
    if (!node.config) return std::unexpected(node.config.error());
    if (const auto checked = check_local_ports(*node.config); !checked) {
      return fail(ErrorCode::refused, node.name() + " cannot start: " + checked.error().message);
    }
    auto process = LocalProcess::start(node.directory, program);
    if (!process) return std::unexpected(process.error());
    node.process = *std::move(process);
  }
  return {};
}

Result<void> end_local_nodes(std::span<LocalNode> nodes, int signal_number) {
  for (const auto& node : nodes) {
    if (!node.process) continue;
    node.process->send(signal_number);
    node.process->send(SIGCONT);  // a test may have paused the node with SIGSTOP
  }
  for (auto& node : nodes) {
    if (node.process && !node.process->ends_within(local_stop_patience)) {
      return fail(ErrorCode::unavailable, node.name() + " does not stop; see " +
                                              (node.directory / local_log_file).string());
    }
    node.process.reset();
  }
  return {};
}

}  // namespace coterie::admin_tool
