#include "tools/cluster_admin/local/local_cluster.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <system_error>
#include <utility>

#include "base/env/posix/memory_secret.h"
#include "base/env/posix/paths.h"
#include "base/env/posix/posix_file.h"
#include "base/secret_names.h"
#include "tools/cli/profile.h"
#include "tools/cluster_admin/local/local_cut.h"

namespace coterie::admin_tool {
namespace {

/// This file marks a directory as holding a local cluster. Each command holds a lock on the file
/// while working on the cluster. If parents were made for the directory, the file has the path of
/// the outermost one.
constexpr const char* local_mark_file = "local-cluster";
constexpr auto local_stop_patience = std::chrono::seconds(60);

auto directory_failure(const std::filesystem::path& path, const std::error_code& error) {
  return fail(ErrorCode::io, "cannot use " + path.string() + ": " + error.message());
}

/// Returns the outermost parent of the directory that does not exist, or an empty path.
std::filesystem::path outermost_missing_parent(const std::filesystem::path& directory) {
  std::error_code ignored;
  std::filesystem::path out;
  auto parent = (std::filesystem::weakly_canonical(directory, ignored) / "").parent_path();
  while (parent.has_relative_path()) {
    parent = parent.parent_path();
    if (!std::filesystem::exists(parent, ignored)) out = parent;
  }
  return out;
}

std::filesystem::path node_folder(const std::filesystem::path& cluster, std::size_t number) {
  return cluster / ("node" + std::to_string(number));
}

/// A node keeps the name of its cluster in the file `cluster` of its data directory.
bool is_data_of(const std::filesystem::path& data, const std::string& cluster) {
  std::string name;
  std::getline(std::ifstream(data / "cluster"), name, '\0');
  return !name.empty() && name == cluster;
}

/// A setting or a link may put the data directory outside of the node's folder. Its data then
/// stays, but not its files with secrets. Such a directory may also be that of another cluster or
/// program, and is then left alone.
Result<void> erase_secrets_in(const std::filesystem::path& data, bool is_own) {
  std::error_code error;
  if (!std::filesystem::exists(data / "LOCK", error)) {  // it is gone, or no node has used it
    remove_memory_secrets_of(data);
    return {};
  }
  if (!is_own) return {};
  // The copy of a cluster may name the data directory of a node that still runs.
  const auto lock = DirectoryLock::take(data);
  if (!lock && lock.error().code == ErrorCode::refused) return {};
  remove_memory_secret(data, local_password_file);
  remove_memory_secrets_of(data);
  for (const std::string name : secret_file_names) {
    for (const auto& file : {data / name, data / (name + ".new")}) {
      std::filesystem::remove(file, error);
      if (error) return directory_failure(file, error);
    }
  }
  return {};
}

}  // namespace

Result<bool> LocalCluster::lock(bool may_create) {
  std::error_code error;
  const auto mark = directory_ / local_mark_file;
  const std::string made = outermost_missing_parent(directory_);
  const bool is_unused =
      !std::filesystem::exists(directory_, error) || std::filesystem::is_empty(directory_, error);
  if (is_unused && may_create) std::filesystem::create_directories(directory_, error);
  if (error) return directory_failure(directory_, error);
  if (is_unused && !may_create) {
    return fail(ErrorCode::not_found, "there is no local cluster in " + directory_.string());
  }
  if (!is_unused && !std::filesystem::is_regular_file(mark, error)) {
    return fail(ErrorCode::refused, directory_.string() +
                                        " is not empty, and is no local cluster; choose another "
                                        "--directory");
  }
  lock_ = FileDescriptor(::open(mark.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  struct stat facts {};
  if (!lock_.is_open() || ::flock(lock_.get(), LOCK_EX) < 0 || ::fstat(lock_.get(), &facts) < 0 ||
      (!made.empty() && ::write(lock_.get(), made.data(), made.size()) < 0)) {
    return directory_failure(mark, {errno, std::generic_category()});
  }
  return facts.st_nlink > 0;
}

Result<LocalCluster> LocalCluster::open(const std::filesystem::path& directory, bool may_create) {
  if (auto fit = check_directory_argument(directory); !fit) return std::unexpected(fit.error());
  std::error_code error;
  LocalCluster cluster;
  cluster.directory_ = std::filesystem::absolute(directory, error);
  Result<bool> is_locked = false;
  while (is_locked && !*is_locked) is_locked = cluster.lock(may_create);
  if (!is_locked) return std::unexpected(is_locked.error());
  // Find the highest node number that has a folder. Search downwards, because the user may have
  // deleted a folder in the middle.
  std::size_t count = local_nodes_most;
  while (count > 0 && !std::filesystem::exists(node_folder(cluster.directory_, count), error))
    --count;
  while (cluster.nodes_.size() < count) cluster.read_next_node();
  read_local_sides(cluster.directory_, cluster.nodes_);
  return cluster;
}

void LocalCluster::read_next_node() {
  const auto folder = node_folder(directory_, nodes_.size() + 1);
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
    const auto folder = node_folder(directory_, nodes_.size() + 1);
    std::error_code error;
    std::filesystem::create_directory(folder, error);
    if (error) return directory_failure(folder, error);
    if (!sites.empty()) configs[nodes_.size()].site = sites[nodes_.size()];
    if (auto written = write_local_config(folder, configs[nodes_.size()]); !written) return written;
    read_next_node();
  }
  planned_ = std::move(configs);
  return write_local_profile(directory_, planned_);
}

Result<std::vector<std::string>> LocalCluster::erase() {
  auto ended = end_local_nodes(nodes_, SIGKILL);
  if (ended) ended = erase_local_remains(directory_);
  if (!ended) return std::unexpected(ended.error());
  std::error_code error;
  for (; !nodes_.empty(); nodes_.pop_back()) {
    std::filesystem::remove_all(nodes_.back().directory, error);
    if (error) return directory_failure(nodes_.back().directory, error);
  }
  for (const auto& file : {directory_ / tool::local_profile_file, directory_ / local_sides_file,
                           fresh_local_profile(directory_)}) {
    std::filesystem::remove(file, error);
    if (error) return directory_failure(file, error);
  }
  std::vector<std::string> others;
  for (std::filesystem::directory_iterator at(directory_, error), end; at != end;
       at.increment(error)) {
    if (at->path().filename() != local_mark_file) others.push_back(at->path().filename());
  }
  if (error) return directory_failure(directory_, error);
  std::ranges::sort(others);
  // If the user has other files here, keep the marker too: a new cluster refuses a non-empty
  // directory without one.
  if (others.empty()) remove_directory();
  return others;
}

/// rmdir() removes neither a link nor a directory that has other files.
void LocalCluster::remove_directory() const {
  std::string made;
  std::getline(std::ifstream(directory_ / local_mark_file), made, '\0');
  std::error_code ignored;
  const auto place = std::filesystem::canonical(directory_, ignored);
  std::filesystem::remove(directory_ / local_mark_file, ignored);
  if (::rmdir(directory_.c_str()) < 0 || made.empty()) return;
  // The user may have moved the cluster to other parents.
  const auto is_made = [&made](const std::string& path) {
    return (path + "/").starts_with(made + "/");
  };
  auto parent = place.parent_path();
  while (is_made(parent) && ::rmdir(parent.c_str()) == 0) parent = parent.parent_path();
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

Result<void> kill_all_local_nodes(const std::filesystem::path& cluster) {
  const auto processes = LocalProcess::find_all(cluster);
  for (const LocalProcess& process : processes) process.send(SIGKILL);
  for (const LocalProcess& process : processes) {
    if (process.ends_within(local_stop_patience)) continue;
    return fail(ErrorCode::unavailable,
                "the node with the process id " + std::to_string(process.id()) + " does not stop");
  }
  return {};
}

Result<void> erase_local_remains(const std::filesystem::path& cluster) {
  if (auto killed = kill_all_local_nodes(cluster); !killed) return killed;
  std::string usual_name;  // for a node whose settings cannot be read
  for (std::size_t number = 1; number <= local_nodes_most && usual_name.empty(); ++number) {
    usual_name = read_local_data(node_folder(cluster, number)).cluster;
  }
  for (std::size_t number = 1; number <= local_nodes_most; ++number) {
    const auto folder = node_folder(cluster, number);
    const auto usual = folder / local_data_folder;
    const LocalData stated = read_local_data(folder);
    for (const auto& data : {usual, stated.directory}) {
      if (data.empty()) continue;
      std::error_code ignored;
      const bool is_own = (data == usual && !std::filesystem::is_symlink(data, ignored)) ||
                          is_data_of(data, stated.cluster.empty() ? usual_name : stated.cluster);
      if (!is_own && usual_name.empty() && std::filesystem::exists(data / "LOCK", ignored)) {
        std::fprintf(stderr, "the secrets in %s stay, because no settings name the cluster\n",
                     std::filesystem::weakly_canonical(data, ignored).c_str());
      }
      if (auto erased = erase_secrets_in(data, is_own); !erased) return erased;
    }
  }
  return {};
}

}  // namespace coterie::admin_tool
