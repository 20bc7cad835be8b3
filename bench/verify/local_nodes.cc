#include "bench/verify/local_nodes.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <system_error>

#include "tools/cluster_admin/local/local_cut.h"
#include "tools/cluster_admin/local/local_readiness.h"

namespace coterie::bench::verify {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t last_log_lines = 5;
/// With the defaults, a short run would see no purge and no comparison of copies.
constexpr const char* frequent_upkeep =
    "\n[purge]\ninterval_seconds = 1\n\n[anti_entropy]\ninterval_s = 20\n";

std::unexpected<Error> system_failure(const std::string& what) {
  return fail(ErrorCode::io, "cannot " + what + ": " + std::generic_category().message(errno));
}

/// Runs in the child process. It waits until the parent's end of the pipe is closed.
[[noreturn]] void guard(int pipe, const fs::path& folder, bool keeps_folder) {
  ::setsid();  // Signals for the parent's process group must not end the guard.
  char ignored = 0;
  while (::read(pipe, &ignored, 1) < 0 && errno == EINTR) continue;
  (void)admin_tool::kill_all_local_nodes(folder);
  std::error_code error;
  if (!keeps_folder) fs::remove_all(folder, error);
  ::_exit(0);
}

std::string end_of_log(const fs::path& path) {
  std::ifstream file(path);
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > last_log_lines) lines.pop_front();
  }
  std::string out;
  for (const std::string& line : lines) out += "\n" + line;
  return out;
}

}  // namespace

LocalNodes::~LocalNodes() {
  for (Node& node : nodes_) (void)kill(node);
  guard_pipe_ = FileDescriptor();
  if (guard_ > 0) ::waitpid(guard_, nullptr, 0);
}

Result<void> LocalNodes::create() {
  std::error_code error;
  const fs::path parent = settings_.directory.empty() ? fs::temp_directory_path(error)
                                                      : fs::absolute(settings_.directory, error);
  std::string path = parent / "coterie-verify-XXXXXX";
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) < 0) return system_failure("make a pipe");
  const FileDescriptor guards_end(ends[0]);
  guard_pipe_ = FileDescriptor(ends[1]);
  if (::mkdtemp(path.data()) == nullptr)
    return system_failure("make a folder in " + parent.string());
  folder_ = path;
  guard_ = ::fork();
  if (guard_ == 0) {
    guard_pipe_ = FileDescriptor();
    guard(guards_end.get(), folder_, settings_.keeps_folder);
  }
  if (guard_ < 0) {
    auto failure = system_failure("start a process");
    fs::remove(folder_, error);
    return failure;
  }
  if (auto added = add(settings_.sites); !added) return added;
  return wait_until_healthy();
}

Ports LocalNodes::ports(Address admin_tool::LocalConfig::*port) const {
  Ports out;
  for (const Node& node : nodes_) {
    if (node.process) out.addresses.push_back(((*node.config).*port).text());
  }
  return out;
}

Result<void> LocalNodes::add(const std::vector<std::string>& sites) {
  std::vector<admin_tool::LocalConfig> configs;
  for (const Node& node : nodes_) configs.push_back(*node.config);
  auto planned = admin_tool::plan_local_nodes(configs, nodes_.size() + sites.size(), true);
  if (!planned) return planned;
  for (const std::string& site : sites) {
    admin_tool::LocalConfig& config = configs[nodes_.size()];
    config.site = site;
    config.redis = config.s3 = config.http = std::nullopt;
    const fs::path directory = folder_ / ("node" + std::to_string(++nodes_made_));
    std::error_code error;
    fs::create_directory(directory, error);
    if (auto written = admin_tool::write_local_config(directory, config); !written) return written;
    std::ofstream file(directory / admin_tool::local_config_file, std::ios::app);
    if (!(file << frequent_upkeep).flush()) return system_failure("write to " + directory.string());
    nodes_.push_back({.number = nodes_made_, .directory = directory, .config = config});
  }
  return restore();
}

Result<void> LocalNodes::kill(Node& node) {
  if (!node.process) return {};
  const int id = node.process->id();
  auto ended = admin_tool::end_local_nodes({&node, 1}, SIGKILL);
  if (ended) ::waitpid(id, nullptr, 0);
  return ended;
}

Result<void> LocalNodes::restore() {
  for (Node& node : nodes_) {
    node.side = 0;
    if (node.process) node.process->send(SIGCONT);
  }
  if (auto healed = apply_sides(); !healed) return healed;
  return admin_tool::start_local_nodes(nodes_, settings_.program);
}

Result<void> LocalNodes::apply_sides() {
  return admin_tool::write_local_sides(folder_, nodes_);
}

void LocalNodes::discard(std::size_t index) {
  std::error_code ignored;
  fs::remove_all(nodes_[index].directory / "data", ignored);
  nodes_.erase(nodes_.begin() + static_cast<std::ptrdiff_t>(index));
}

Result<void> LocalNodes::wait_until_healthy() {
  try {
    return admin_tool::wait_for_local_nodes({}, nodes_);
  } catch (const std::exception& error) {
    return fail(ErrorCode::corrupt, std::string("a node's status is unexpected: ") + error.what());
  }
}

std::optional<std::string> LocalNodes::take_exit() {
  for (Node& node : nodes_) {
    int status = 0;
    if (!node.process || ::waitpid(node.process->id(), &status, WNOHANG) <= 0) continue;
    node.process.reset();
    const std::string how = WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                                                : "code " + std::to_string(WEXITSTATUS(status));
    return node.name() + " has exited by itself, with " + how +
           ". Its log ends with:" + end_of_log(node.directory / admin_tool::local_log_file);
  }
  return std::nullopt;
}

}  // namespace coterie::bench::verify
