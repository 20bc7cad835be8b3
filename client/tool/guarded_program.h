#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace coterie::tool {

/// A child process that runs, for example, while this process holds a lock. If this process dies,
/// the kernel kills the child.
class GuardedProgram {
 public:
  /// Starts the program. On failure, prints the reason, and exit_code() follows the shell
  /// convention: 127 if the program was not found, 126 for other errors.
  explicit GuardedProgram(const std::vector<std::string>& words);

  /// Returns nullopt while the program runs, and its exit code afterwards. If a signal ended the
  /// program, the code is 128 plus the number of the signal.
  [[nodiscard]] std::optional<int> exit_code();
  void send(int signal) const;
  /// Returns true if the program uses the same terminal as this process. The terminal then sends
  /// Ctrl-C to both.
  [[nodiscard]] bool has_terminal() const { return has_terminal_; }

 private:
  /// On a terminal, the child stays in this process's process group, so that it can read from the
  /// terminal and Ctrl-Z works. Otherwise it gets its own process group, so that signals also reach
  /// its descendants.
  bool has_terminal_;
  pid_t process_ = -1;
  std::optional<int> exit_code_;
};

}  // namespace coterie::tool
