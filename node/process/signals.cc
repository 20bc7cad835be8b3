#include "node/process/signals.h"

#include <pthread.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <string>
#include <utility>

namespace coterie {

Signals::Signals(const Clock& clock, Log& log, std::function<void()> reopen_log)
    : clock_(clock), log_(log), reopen_log_(std::move(reopen_log)) {
  // Ignore SIGPIPE and SIGXFSZ, so that writing to a closed connection or beyond `ulimit -f`
  // returns an error instead of killing the process.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  sigemptyset(&signals_);
  for (const int each : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&signals_, each);
  pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  thread_ = std::thread([this] { wait(); });
}

Signals::~Signals() {
  is_ending_ = true;
  // Wake the thread, so that it sees is_ending_. Any signal that it waits for would do.
  pthread_kill(thread_.native_handle(), SIGUSR1);
  thread_.join();
  // A node that was about to start again must not miss its stop. The signal stays pending for the
  // next Signals object.
  if (is_told_to_stop_) ::kill(::getpid(), SIGTERM);
}

void Signals::serve(std::function<void()> stop, std::function<void()> reload) {
  const std::scoped_lock lock(mutex_);
  stop_ = std::move(stop);
  reload_ = std::move(reload);
  has_served_ = true;
  if (has_hung_up_ && reload_) reload_();
}

void Signals::end_service() {
  const std::scoped_lock lock(mutex_);
  stop_ = nullptr;
  reload_ = nullptr;
}

void Signals::wait() {
  int signal = 0;
  while (sigwait(&signals_, &signal) == 0) {
    if (signal == SIGINT || signal == SIGTERM) is_told_to_stop_ = true;
    if (is_ending_) return;
    if (signal == SIGHUP) on_hang_up();
    if (signal == SIGINT) on_interrupt();
    if (signal == SIGINT || signal == SIGTERM) on_stop(signal);
  }
}

void Signals::on_hang_up() {
  reopen_log_();
  const std::scoped_lock lock(mutex_);
  has_hung_up_ = true;
  if (reload_) reload_();
}

/// Ends the process when Ctrl-C is pressed a second time. One press may arrive as two signals, from
/// the terminal and from a script that passes it on. So signals within a second count as one.
void Signals::on_interrupt() {
  constexpr auto same_press = std::chrono::seconds(1);
  const Instant now = clock_.now();
  if (!interrupted_) interrupted_ = now;
  if (now - *interrupted_ < same_press) return;
  log_.warn("node",
            "second SIGINT: this node ends at once, and reads its log again at the next start");
  std::_Exit(128 + SIGINT);
}

void Signals::on_stop(int signal) {
  const std::scoped_lock lock(mutex_);
  if (stop_) return stop_();
  if (has_served_) return;  // the node is already shutting down
  log_.info("node", std::string(signal == SIGINT ? "SIGINT" : "SIGTERM") +
                        " before this node served requests: it ends at once");
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace coterie
