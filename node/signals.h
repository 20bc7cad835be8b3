#pragma once

#include <atomic>
#include <csignal>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "base/env/clock.h"
#include "base/log.h"

namespace coterie {

/// Handles the signals that are sent to the process. A thread of its own waits for them. Threads
/// that are created later do not receive these signals.
/// - SIGTERM and SIGINT stop the node. Another SIGINT at least a second after the first ends the
///   process at once.
/// - SIGHUP opens the log file again, and makes the node read its certificates again.
/// - SIGUSR1 and SIGUSR2 do nothing.
class Signals {
 public:
  /// Starts the thread, which calls `reopen_log` and the functions that are given to serve().
  Signals(const Clock& clock, Log& log, std::function<void()> reopen_log);
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;
  ~Signals();

  /// Calls `stop` when a signal asks the process to stop. Before serve() there is nothing to
  /// finish, so such a signal ends the process at once.
  /// Calls `reload` at each SIGHUP, and at once if one has come before.
  void serve(std::function<void()> stop, std::function<void()> reload = {});
  /// After this, the functions that were given to serve() are not called any more.
  void end_service();

 private:
  void wait();
  void on_hang_up();
  void on_interrupt();
  void on_stop(int signal);

  const Clock& clock_;
  Log& log_;
  const std::function<void()> reopen_log_;
  sigset_t signals_{};
  std::atomic<bool> is_ending_ = false;
  std::optional<Instant> interrupted_;  // when the first SIGINT came
  std::mutex mutex_;
  std::function<void()> stop_;
  std::function<void()> reload_;
  bool has_hung_up_ = false;
  bool has_served_ = false;
  std::thread thread_;
};

}  // namespace coterie
