#include "tools/cluster_admin/local/local_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/env/posix/network_cut.h"
#include "base/text/text.h"

namespace coterie::admin_tool {
namespace {

constexpr const char* node_program_name = "coterie-node";

std::vector<std::string> node_command_line() {
  return {node_program_name, "--config", local_config_file};
}

/// Returns the path of coterie-node. A binary in this program's directory is preferred to one on
/// the PATH, because its version matches this program's.
std::string node_program() {
  std::error_code ignored;
  const auto beside =
      std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path() / node_program_name;
  return ::access(beside.c_str(), X_OK) == 0 ? beside.string() : node_program_name;
}

std::string cut_variable_prefix() {
  return std::string(network_cut_variable) + "=";
}

/// Starts a node in `directory` and returns its pid.
Result<int> spawn_node(const std::filesystem::path& directory, const std::string& program) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addchdir_np(&files, directory.c_str());
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, local_log_file,
                                   O_WRONLY | O_CREAT | O_APPEND, 0640);
  posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
  // The node must not inherit any descriptors beyond the standard three. If it kept a pipe open,
  // the caller of cluster-admin could wait forever for end-of-file on that pipe.
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  auto words = node_command_line();
  const std::array<char*, 4> arguments{words[0].data(), words[1].data(), words[2].data(), nullptr};
  auto cut = cut_variable_prefix() + (directory.parent_path() / local_sides_file).string();
  std::vector<char*> variables{cut.data()};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    // A setting in a variable would replace that of each node's file, even its data directory.
    if (text.starts_with("COTERIE__") || text.starts_with(cut_variable_prefix())) continue;
    variables.push_back(*entry);
  }
  variables.push_back(nullptr);
  pid_t id = 0;
  const int error =
      posix_spawnp(&id, program.c_str(), &files, &attributes, arguments.data(), variables.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error == 0) return id;
  return fail(ErrorCode::io, "cannot start coterie-node in " + directory.string() + ": " +
                                 std::generic_category().message(error) +
                                 ". The program must be beside this one or on the PATH");
}

/// `process` is a folder of /proc.
bool has_node_command_line(const std::filesystem::path& process) {
  std::ifstream file(process / "cmdline");
  std::vector<std::string> words;
  for (std::string word; std::getline(file, word, '\0');) words.push_back(word);
  return words == node_command_line();
}

bool is_node_in(int id, const std::filesystem::path& directory) {
  const std::filesystem::path process = "/proc/" + std::to_string(id);
  std::error_code ignored;
  return has_node_command_line(process) &&
         std::filesystem::equivalent(process / "cwd", directory, ignored);
}

}  // namespace

LocalProcess::LocalProcess(int id)
    : id_(id), handle_(static_cast<int>(::syscall(SYS_pidfd_open, id, 0))) {}

Result<LocalProcess> LocalProcess::start(const std::filesystem::path& directory,
                                         const std::string& program) {
  if (!LocalProcess(::getpid()).handle_.is_open()) {
    return fail(ErrorCode::refused, "local clusters need pidfd_open (Linux 5.3 or later)");
  }
  const auto id = spawn_node(directory, program.empty() ? node_program() : program);
  if (!id) return std::unexpected(id.error());
  LocalProcess process(*id);
  const auto path = directory / local_process_file;
  if (std::ofstream file(path); !(file << *id << std::endl)) {
    process.send(SIGKILL);
    return fail(ErrorCode::io, "cannot write " + path.string());
  }
  return process;
}

std::optional<LocalProcess> LocalProcess::find(const std::filesystem::path& directory) {
  int id = 0;
  std::ifstream(directory / local_process_file) >> id;
  LocalProcess process(id);
  // The pid file outlives the node, so its pid may have been reused by another process.
  if (!process.handle_.is_open() || !is_node_in(id, directory)) return std::nullopt;
  return process;
}

std::vector<LocalProcess> LocalProcess::find_all(const std::filesystem::path& cluster) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path wanted = fs::weakly_canonical(fs::absolute(cluster, ignored), ignored) / "";
  // In a container, the same path means another directory.
  const fs::path own_mounts = fs::read_symlink("/proc/self/ns/mnt", ignored);
  std::vector<LocalProcess> out;
  for (fs::directory_iterator at("/proc", ignored), end; at != end; at.increment(ignored)) {
    const auto id = whole_number(at->path().filename().string());
    if (!id) continue;
    LocalProcess process(static_cast<int>(*id));
    // The link of a deleted folder still has its path, followed by " (deleted)".
    const fs::path folder = fs::read_symlink(at->path() / "cwd", ignored);
    if (process.handle_.is_open() && folder.parent_path() / "" == wanted &&
        fs::read_symlink(at->path() / "ns/mnt", ignored) == own_mounts &&
        has_node_command_line(at->path()) && process.obeys_cuts()) {
      out.push_back(std::move(process));
    }
  }
  return out;
}

bool LocalProcess::obeys_cuts() const {
  std::ifstream file("/proc/" + std::to_string(id_) + "/environ");
  for (std::string entry; std::getline(file, entry, '\0');) {
    if (entry.starts_with(cut_variable_prefix())) return true;
  }
  return false;
}

void LocalProcess::send(int signal_number) const {
  ::syscall(SYS_pidfd_send_signal, handle_.get(), signal_number, nullptr, 0);
}

bool LocalProcess::ends_within(std::chrono::milliseconds patience) const {
  pollfd ended{.fd = handle_.get(), .events = POLLIN};
  return ::poll(&ended, 1, static_cast<int>(patience.count())) > 0;
}

}  // namespace coterie::admin_tool
