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

/// Handles the signals that are sent to the process. A dedicated thread waits for them. Threads
/// that are created later do not receive these signals.
/// - SIGTERM and SIGINT stop the node. Another SIGINT at least a second after the first ends the
///   process at once.
/// - SIGHUP reopens the log file and reloads the certificates.
/// - SIGUSR1 and SIGUSR2 do nothing.
class Signals {
 public:
  /// Starts the signal thread. `reopen_log` and the callbacks passed to serve() run on that thread.
  Signals(const Clock& clock, Log& log, std::function<void()> reopen_log);
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;
  ~Signals();

  /// Sets the signal callbacks. `stop` is called on SIGTERM or SIGINT. Before serve(), these
  /// signals end the process immediately, because there are no requests to finish. `reload` is
  /// called on each SIGHUP, and immediately if a SIGHUP arrived before serve().
  void serve(std::function<void()> stop, std::function<void()> reload = {});
  /// Unregisters the callbacks that were passed to serve().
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
  bool is_told_to_stop_ = false;
  bool has_served_ = false;
  std::thread thread_;
};

}  // namespace coterie
