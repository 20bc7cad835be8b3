// The commands `lock` and `elect`.

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "client/core/lock_rules.h"
#include "client/lock.h"
#include "client/tool/commands.h"
#include "client/tool/guarded_program.h"

namespace coterie::tool {
namespace {

// A pipe with one byte for each event: the number of a signal, or 0 if the lock may be lost soon.
// The pipe is global, because signal handlers can reach only global variables.
std::array<int, 2> events{-1, -1};
volatile std::sig_atomic_t is_at_terminal = 0;

void note_event(char event) {
  const int error = errno;
  (void)!write(events[1], &event, 1);
  errno = error;
}

void on_signal(int signal, siginfo_t* info, void*) {
  // Do not forward a signal from the terminal, because the child program has received it, too.
  if (is_at_terminal != 0 && info->si_code == SI_KERNEL) return;
  note_event(static_cast<char>(signal));
}

/// Catches signals for as long as it exists, and writes them to the `events` pipe. It is created
/// only after the lock is acquired, so that a signal can still terminate a process that waits for
/// the lock.
class SignalEvents {
 public:
  SignalEvents() {
    is_at_terminal = isatty(STDIN_FILENO);
    for (std::size_t i = 0; i < signals.size(); ++i) {
      sigaction(signals[i], nullptr, &before_[i]);
      // Ignored signals stay ignored, except SIGCHLD, which reports that the child has ended.
      if (before_[i].sa_handler == SIG_IGN && signals[i] != SIGCHLD) continue;
      struct sigaction action {};
      action.sa_sigaction = on_signal;
      action.sa_flags = SA_SIGINFO | SA_RESTART;
      sigaction(signals[i], &action, nullptr);
    }
  }
  SignalEvents(const SignalEvents&) = delete;
  SignalEvents& operator=(const SignalEvents&) = delete;
  ~SignalEvents() {
    for (std::size_t i = 0; i < signals.size(); ++i) sigaction(signals[i], &before_[i], nullptr);
  }

 private:
  static constexpr std::array signals{SIGCHLD, SIGINT, SIGTERM, SIGHUP, SIGQUIT};
  std::array<struct sigaction, signals.size()> before_{};
};

std::string host_and_process() {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return std::string(host.data()) + ':' + std::to_string(getpid());
}

client::LockOptions lock_options(const Arguments& arguments) {
  const auto& wanted = arguments.coordination;
  client::LockOptions options{
      .client = client_options(arguments),
      .bucket = arguments.bucket,
      .name = wanted.name,
      .holder = wanted.value.empty() ? host_and_process() : wanted.value,
      .time_to_live = std::chrono::milliseconds(wanted.time_to_live_ms),
      .on_losing = [](const Error& why) {
        std::fprintf(stderr, "coterie: the program is ended, because the lock may be lost: %s\n",
                     why.message.c_str());
        note_event(0);
      }};
  if (wanted.wait_ms) options.wait = std::chrono::milliseconds(*wanted.wait_ms);
  return options;
}

struct Outcome {
  int exit_code = 0;
  bool is_losing = false;
  // True if this process received a termination signal and forwarded it to the program.
  bool was_asked_to_end = false;
};

/// Waits for the program to exit. If the lock is about to be lost, terminates the program while the
/// lock is still held.
Outcome guard(GuardedProgram& program, const client::Lock& lock,
              std::chrono::milliseconds time_to_live) {
  const SystemClock clock;
  Outcome outcome;
  Instant kills_at = Instant::max();
  for (;;) {
    if (const auto code = program.exit_code()) {
      outcome.exit_code = *code;
      // If the lock is being lost, also kill any processes that the program started.
      if (outcome.is_losing) program.send(SIGKILL);
      return outcome;
    }
    if (clock.now() >= kills_at || (outcome.is_losing && !lock.is_held())) program.send(SIGKILL);
    pollfd wake{.fd = events[0], .events = POLLIN, .revents = 0};
    poll(&wake, 1, outcome.is_losing ? 20 : -1);
    char event = 0;
    while (read(events[0], &event, 1) == 1) {
      if (event != 0) {
        if (event == SIGCHLD) continue;
        outcome.was_asked_to_end = true;
        program.send(event);
        continue;
      }
      outcome.is_losing = true;
      // The lock is about to be lost, but stays valid for another third of its time to live. Give
      // the program most of that time to exit before killing it.
      kills_at = clock.now() + time_to_live / 4;
      program.send(SIGTERM);
      program.send(SIGCONT);
    }
  }
}

/// Waits to reacquire the lock. Keeps retrying while no node is reachable, because the same outage
/// may be why the lock was lost.
Result<client::Lock> campaign_again(client::LockOptions options) {
  const SystemClock clock;
  for (;;) {
    const Instant began = clock.now();
    auto lock = client::Lock::acquire(options);
    if (lock || !client::may_pass(lock.error())) return lock;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    if (!options.wait) continue;
    *options.wait -= std::chrono::ceil<std::chrono::milliseconds>(clock.now() - began);
    if (options.wait->count() <= 0) return lock;
  }
}

}  // namespace

Exit run_with_lock(const Arguments& arguments) {
  if (pipe2(events.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
    return complain(arguments, {.code = ErrorCode::io, .message = "cannot make a pipe"});
  }
  const client::LockOptions options = lock_options(arguments);
  for (bool has_led = false;; has_led = true) {
    auto lock = has_led ? campaign_again(options) : client::Lock::acquire(options);
    if (!lock) return complain(arguments, lock.error());
    setenv("COTERIE_TOKEN", std::to_string(lock->token()).c_str(), 1);
    const SignalEvents signals;
    GuardedProgram program(arguments.coordination.program);
    const Outcome outcome = guard(program, *lock, options.time_to_live);
    const auto released = lock->release();
    if (!released && !outcome.is_losing) {
      std::fprintf(stderr, "coterie: the lock could not be released: %s\n",
                   released.error().message.c_str());
    }
    const bool campaigns_again =
        arguments.command == Command::elect && outcome.is_losing && !outcome.was_asked_to_end;
    if (!campaigns_again) return static_cast<Exit>(outcome.exit_code);
    std::fprintf(stderr, "coterie: waiting to be the leader again\n");
  }
}

}  // namespace coterie::tool
