#include "tools/coterie/process_tree.h"

#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

namespace coterie::tool {

bool sees_children() {
  // In a container, /proc may belong to another namespace. Its numbers then mean other processes.
  const std::string self = std::to_string(getpid());
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error) == self &&
         std::filesystem::exists("/proc/self/task/" + self + "/children", error);
}

std::vector<pid_t> children_of(pid_t process) {
  std::vector<pid_t> children;
  std::error_code error;
  // Each thread has its own list of children.
  std::filesystem::directory_iterator thread("/proc/" + std::to_string(process) + "/task", error);
  for (; !error && thread != std::filesystem::directory_iterator(); thread.increment(error)) {
    std::ifstream list(thread->path() / "children");
    for (pid_t child = 0; list >> child;) children.push_back(child);
  }
  return children;
}

void signal_trees(std::vector<pid_t> roots, int signal) {
  while (!roots.empty()) {
    const pid_t process = roots.back();
    roots.pop_back();
    // Read the children first, because they get another parent when this process ends.
    const auto children = children_of(process);
    roots.insert(roots.end(), children.begin(), children.end());
    kill(process, signal);
  }
}

}  // namespace coterie::tool
