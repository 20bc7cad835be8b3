#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "tools/coterie/guard_process.h"

namespace coterie::tool {

/// A program that runs under a lock, as the command sees it. guard_process.h explains the parts.
class GuardedProgram {
 public:
  /// Starts the guard, but not yet the program. Create this object before the lock, so that the
  /// guard inherits none of the lock's connections.
  explicit GuardedProgram(const std::vector<std::string>& words);
  GuardedProgram(const GuardedProgram&) = delete;
  GuardedProgram& operator=(const GuardedProgram&) = delete;
  ~GuardedProgram();

  /// Returns false if the system has refused to start the guard.
  [[nodiscard]] bool has_guard() const { return guard_ > 0; }
  /// Sends an order to the guard. Any thread and any signal handler may call this.
  void tell(const GuardOrder& order) const;
  /// Waits until the program and all processes that it has started have ended. The exit code
  /// follows the shell: 128 plus the number of a signal, 127 if the program was not found, and 126
  /// if it cannot be run.
  [[nodiscard]] GuardReport wait();

 private:
  void kill_orphans() const;

  int link_ = -1;
  pid_t guard_ = -1;
  /// The children that this process had before, for example from a shell's `> >(tee log)`.
  std::vector<pid_t> strangers_;
};

}  // namespace coterie::tool
