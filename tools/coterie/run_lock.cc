// The commands `lock` and `elect`.

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "client/lock.h"
#include "client/results.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/guard_process.h"
#include "tools/coterie/process_tree.h"
#include "tools/repeat.h"

namespace coterie::tool {
namespace {

/// A program that runs under a lock, as the command sees it. guard_process.h explains the parts.
class GuardedProgram {
 public:
  /// Starts the guard, but not yet the program. Create this object before the lock, so that the
  /// guard inherits none of the lock's connections.
  explicit GuardedProgram(const std::vector<std::string>& words)
      : strangers_(children_of(getpid())) {
    std::array<int, 2> ends{};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return;
    // If the caller has left SIGCHLD ignored, the kernel discards exit codes.
    std::signal(SIGCHLD, SIG_DFL);
    // If the guard is killed, its children become children of this process.
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    guard_ = fork();
    if (guard_ == 0) {
      close(ends[0]);
      become_guard(ends[1], words, before);
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    close(ends[1]);
    link_ = ends[0];
  }

  GuardedProgram(const GuardedProgram&) = delete;
  GuardedProgram& operator=(const GuardedProgram&) = delete;
  ~GuardedProgram() {
    if (link_ >= 0) close(link_);
    if (has_guard()) waitpid(guard_, nullptr, 0);
  }

  /// Returns false if the system has refused to start the guard.
  [[nodiscard]] bool has_guard() const { return guard_ > 0; }
  /// Sends an order to the guard. Any thread and any signal handler may call this.
  void tell(const GuardOrder& order) const {
    const int error = errno;
    send(link_, &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
    errno = error;
  }

  /// Waits until the program and all processes that it has started have ended. The exit code
  /// follows the shell: 128 plus the number of a signal, 127 if the program was not found, and 126
  /// if it cannot be run.
  [[nodiscard]] GuardReport wait() {
    GuardReport report;
    ssize_t size = 0;
    // ECONNRESET only says that the guard has left orders unread. Its report may still follow.
    do {
      size = recv(link_, &report, sizeof report, 0);
    } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
    waitpid(std::exchange(guard_, -1), nullptr, 0);
    if (size > 0) return report;
    kill_orphans();
    std::fprintf(stderr, "coterie: the program is ended, because its lock-guard was killed\n");
    return {.exit_code = 128 + SIGKILL};
  }

 private:
  void kill_orphans() const {
    while (sees_children()) {
      auto orphans = children_of(getpid());
      std::erase_if(orphans,
                    [this](pid_t each) { return std::ranges::count(strangers_, each) > 0; });
      if (orphans.empty()) return;
      signal_trees(orphans, SIGKILL);
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      for (const pid_t orphan : orphans) waitpid(orphan, nullptr, WNOHANG);
    }
  }

  int link_ = -1;
  pid_t guard_ = -1;
  /// The children that this process had before, for example from a shell's `> >(tee log)`.
  std::vector<pid_t> strangers_;
};

// These are global, because signal handlers can reach only global variables.
std::atomic<const GuardedProgram*> signalled_program = nullptr;
std::atomic<bool> was_asked_to_end = false;

void pass_signal(int signal, siginfo_t* info, void*) {
  was_asked_to_end = true;
  // A terminal sends Ctrl-C to a whole process group, but its hangup only to the session's leader.
  const bool went_to_group =
      info->si_code == SI_KERNEL && (signal != SIGHUP || getsid(0) != getpid());
  signalled_program.load()->tell({.kind = went_to_group ? GuardOrder::Kind::pass_terminal_signal
                                                        : GuardOrder::Kind::pass_signal,
                                  .signal = signal});
}

/// Passes signals to the program for as long as it exists. It is created only after the lock is
/// acquired, so that a signal can still terminate a process that waits for the lock.
class PassedSignals {
 public:
  explicit PassedSignals(const GuardedProgram& program) {
    signalled_program = &program;
    for (std::size_t i = 0; i < signals.size(); ++i) {
      sigaction(signals[i], nullptr, &before_[i]);
      if (before_[i].sa_handler == SIG_IGN) continue;
      struct sigaction action {};
      action.sa_sigaction = pass_signal;
      action.sa_flags = SA_SIGINFO | SA_RESTART;
      sigaction(signals[i], &action, nullptr);
    }
  }
  PassedSignals(const PassedSignals&) = delete;
  PassedSignals& operator=(const PassedSignals&) = delete;
  ~PassedSignals() {
    for (std::size_t i = 0; i < signals.size(); ++i) sigaction(signals[i], &before_[i], nullptr);
  }

 private:
  static constexpr std::array signals{SIGINT, SIGTERM, SIGHUP, SIGQUIT};
  std::array<struct sigaction, signals.size()> before_{};
};

/// The state of the terminal before the program starts. A program that is killed cannot restore
/// it. The shell does not either, because it sees this command end normally.
class SavedTerminal {
 public:
  SavedTerminal() : was_ours_(is_ours() && tcgetattr(file_.get(), &modes_) == 0) {}

  void restore(const GuardReport& report) const {
    if (!was_ours_) return;
    take_from_ended_group();
    // SIGPIPE usually means that a pager, such as `less`, has quit. A pager sets and restores the
    // terminal's modes itself, so we do not touch them.
    const bool was_killed = report.exit_code > 128 && report.exit_code != 128 + SIGPIPE;
    if ((was_killed || report.is_losing) && (modes_.c_lflag & ICANON) != 0 && is_ours()) {
      tcsetattr(file_.get(), TCSANOW, &modes_);
    }
  }

 private:
  [[nodiscard]] bool is_ours() const { return tcgetpgrp(file_.get()) == getpgrp(); }

  /// A program with job control, such as a shell, gives the terminal to groups of its own.
  void take_from_ended_group() const {
    const pid_t group = tcgetpgrp(file_.get());
    if (group <= 1 || kill(-group, 0) == 0 || errno != ESRCH) return;
    const auto before = std::signal(SIGTTOU, SIG_IGN);
    tcsetpgrp(file_.get(), getpgrp());
    std::signal(SIGTTOU, before);
  }

  FileDescriptor file_{open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
  termios modes_{};
  bool was_ours_;
};

std::string host_and_process() {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return std::string(host.data()) + ':' + std::to_string(getpid());
}

void say_why_ended(const std::string& why) {
  std::fprintf(stderr, "coterie: the program is ended, because the lock may be lost: %s\n",
               why.c_str());
}

/// Returns the options of a lock that keeps the guard of `program` informed. `is_explained` is set
/// when the user has been told why the lock may be lost.
client::LockOptions lock_options(const Arguments& arguments, const GuardedProgram& program,
                                 std::atomic<bool>& is_explained) {
  const auto& wanted = arguments.coordination;
  const std::chrono::milliseconds time_to_live(wanted.time_to_live_ms);
  client::LockOptions options{.client = client_options(arguments),
                              .bucket = arguments.bucket,
                              .name = wanted.name,
                              .holder = wanted.value.empty() ? host_and_process() : wanted.value,
                              .time_to_live = time_to_live};
  if (wanted.wait_ms) options.wait = std::chrono::milliseconds(*wanted.wait_ms);
  options.on_held = [&program, time_to_live](std::chrono::nanoseconds until) {
    // SIGTERM comes just after the lock has given up renewing. The program then has about a quarter
    // of the time to live. The rest is for SIGKILL to take effect.
    program.tell({.kind = GuardOrder::Kind::run_until,
                  .warns_at = Instant(until) - time_to_live * 32 / 100,
                  .kills_at = Instant(until) - time_to_live * 8 / 100});
  };
  options.on_losing = [&program, &is_explained](const Error& why) {
    const bool is_taken = why.code == ErrorCode::condition_failed;
    // Tell the guard first, because writing to standard error can block.
    program.tell(
        {.kind = GuardOrder::Kind::end, .kills_at = is_taken ? Instant::min() : Instant::max()});
    if (!is_explained.exchange(true)) say_why_ended(why.message);
  };
  return options;
}

/// The guard can end the program before the lock's thread has given up. That thread knows the
/// cause, so this function gives it a moment to tell it.
void explain_loss(std::atomic<bool>& is_explained) {
  repeat_until({std::chrono::seconds(1), std::chrono::milliseconds(10)},
               [&] { return is_explained.load(); });
  if (!is_explained.exchange(true)) say_why_ended("the lock was not renewed in time");
}

/// Waits to reacquire the lock. Keeps retrying while no node is reachable, because the same outage
/// may be why the lock was lost.
Result<client::Lock> campaign_again(client::LockOptions options) {
  const SystemClock clock;
  for (;;) {
    const Instant began = clock.now();
    auto lock = client::Lock::acquire(options);
    if (lock || !client::may_retry(lock.error())) return lock;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    if (!options.wait) continue;
    *options.wait -= std::chrono::ceil<std::chrono::milliseconds>(clock.now() - began);
    if (options.wait->count() <= 0) return lock;
  }
}

}  // namespace

Exit run_with_lock(const Arguments& arguments) {
  if (!sees_children()) {
    std::fprintf(stderr,
                 "warning: /proc does not show the children of this process, so the processes that "
                 "the program starts may outlive the lock\n");
  }
  for (bool has_led = false;; has_led = true) {
    GuardedProgram program(arguments.coordination.program);
    if (!program.has_guard()) {
      return complain(arguments, {.code = ErrorCode::io, .message = "cannot start a process"});
    }
    std::atomic<bool> is_explained = false;
    const client::LockOptions options = lock_options(arguments, program, is_explained);
    auto lock = has_led ? campaign_again(options) : client::Lock::acquire(options);
    if (!lock) return complain(arguments, lock.error());
    const PassedSignals signals(program);
    const SavedTerminal terminal;
    program.tell({.kind = GuardOrder::Kind::start, .token = lock->token()});
    const GuardReport report = program.wait();
    terminal.restore(report);
    if (report.is_losing) explain_loss(is_explained);
    const auto released = lock->release();
    if (!released && !is_explained) {
      std::fprintf(stderr, "coterie: the lock could not be released: %s\n",
                   released.error().message.c_str());
    }
    const bool campaigns_again =
        arguments.command == Command::elect && report.is_losing && !was_asked_to_end;
    if (!campaigns_again) return static_cast<Exit>(report.exit_code);
    std::fprintf(stderr, "coterie: waiting to be the leader again\n");
  }
}

}  // namespace coterie::tool
