#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>

namespace coterie::admin {

/// Prevents a single client host from occupying all threads of the admin door. Thread-safe.
class HostTurns {
 public:
  using Task = std::function<void()>;

  /// Runs `task` on this thread, unless the host already uses limits::admin_threads_a_host threads.
  /// In that case the call returns at once, and one of those threads runs the task later. Returns
  /// false and drops the task if the host's queue is full.
  [[nodiscard]] bool run(const std::string& host, Task task);

 private:
  struct Host {
    std::size_t threads = 0;
    std::deque<Task> waiting;
  };

  std::mutex mutex_;
  // The client hosts that are currently using at least one thread.
  std::map<std::string, Host> hosts_;
};

}  // namespace coterie::admin
