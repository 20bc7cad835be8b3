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

  /// Runs `task` for the client at `host`, normally on the calling thread. If that host already
  /// occupies limits::admin_threads_a_host threads, the task is queued for one of them instead, and
  /// the call returns at once. Returns false and drops the task if that queue is full.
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
