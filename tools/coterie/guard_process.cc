#include "tools/coterie/guard_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <fstream>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "client/core/boot_clock.h"
#include "tools/coterie/process_tree.h"

namespace coterie::tool {
namespace {

using client::time_since_boot;

// Processes that the program leaves behind may be about to finish, like a `tee` that writes its
// output. They get SIGTERM and SIGKILL these times after the program's end.
constexpr std::chrono::milliseconds leftovers_warned_after{200};
constexpr std::chrono::seconds leftovers_killed_after{3};
// SIGKILL is repeated for processes that were born meanwhile. The pause grows up to the second
// time.
constexpr Duration kill_pause_least = std::chrono::milliseconds(1);
constexpr Duration kill_pause_most = std::chrono::seconds(1);
constexpr std::chrono::seconds survivors_reported_after{2};

/// Changes the name and the command line that `ps` shows. So `killall coterie` and
/// `pkill -f "coterie lock"` do not hit the guard together with the command.
void rename_guard() {
  constexpr const char* title = "lock-guard";
  prctl(PR_SET_NAME, title);
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  const std::string line{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  // The words lie one after the other in memory, unless a loader such as valgrind has changed them.
  char* words = program_invocation_name;
  if (line.empty() || std::string_view(line.c_str()) != words) return;
  std::memset(words, 0, line.size());
  std::string_view(title).copy(words, line.size() - 1);
}

bool has_controlling_terminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (terminal >= 0) close(terminal);
  return terminal >= 0;
}

class Guard {
 public:
  Guard(int link, const std::vector<std::string>& words, const sigset_t& signal_mask)
      : link_(link), words_(words), signal_mask_(signal_mask) {}

  GuardReport run() {
    if (!prepare()) return cannot_start();
    for (;;) {
      read_orders();
      const Instant now = time_since_boot();
      if (program_ == 0) {
        if (warns_at_ == Instant::min()) return ended_before_start;
        if (token_ && !start()) return cannot_start();
        if (token_) continue;
        sleep_until(Instant::max());
      } else {
        if (!reap(now)) return {.exit_code = exit_code_.value_or(1), .is_losing = is_losing_};
        sleep_until(enforce(now));
      }
    }
  }

 private:
  static constexpr GuardReport ended_before_start{.exit_code = 128 + SIGTERM, .is_losing = true};

  static GuardReport cannot_start() {
    dprintf(STDERR_FILENO, "coterie: cannot start a process: %s\n", std::strerror(errno));
    return {.exit_code = 126};
  }

  bool prepare() {
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, SIGCONT);
    signals_ = signalfd(-1, &awaited, SFD_CLOEXEC | SFD_NONBLOCK);
    // The timer sends SIGCONT, because this signal also wakes a guard that somebody has stopped.
    sigevent alarm{};
    alarm.sigev_notify = SIGEV_SIGNAL;
    alarm.sigev_signo = SIGCONT;
    return signals_ >= 0 && timer_create(CLOCK_BOOTTIME, &alarm, &timer_) == 0 &&
           prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
  }

  /// Starts the program. It inherits the command's session, so the guard can leave that only
  /// afterwards. The program waits at a gate until then.
  bool start() {
    setenv("COTERIE_TOKEN", std::to_string(*token_).c_str(), 1);
    std::array<int, 2> gate{};
    if (pipe2(gate.data(), O_CLOEXEC) != 0) return false;
    const pid_t self = getpid();
    program_ = fork();
    if (program_ < 0) return false;
    if (program_ == 0) {
      close(gate[1]);
      become_program(self, gate[0]);
    }
    // At a terminal, the program stays in the command's process group. So it can prompt there, and
    // gets Ctrl-C and Ctrl-Z. Elsewhere it has its own group, which gets the command's signals.
    if (!has_terminal_) setpgid(program_, program_);
    setsid();
    if (time_since_boot() < warns_at_) {
      (void)!write(gate[1], "", 1);
    } else {
      is_losing_ = true;
    }
    for (const int end : gate) close(end);
    return true;
  }

  [[noreturn]] void become_program(pid_t guard, int gate) const {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    char byte = 0;
    if (read(gate, &byte, 1) != 1 || getppid() != guard) _exit(ended_before_start.exit_code);
    std::signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, &signal_mask_, nullptr);
    std::vector<char*> pointers;
    pointers.reserve(words_.size() + 1);
    for (const auto& word : words_) pointers.push_back(const_cast<char*>(word.c_str()));
    pointers.push_back(nullptr);
    execvp(pointers[0], pointers.data());
    const int error = errno;
    dprintf(STDERR_FILENO, "coterie: cannot run %s: %s\n", pointers[0], std::strerror(error));
    _exit(error == ENOENT ? 127 : 126);
  }

  void read_orders() {
    while (has_command_) {
      GuardOrder order;
      const auto size = recv(link_, &order, sizeof order, MSG_DONTWAIT);
      if (size < 0 && errno == EAGAIN) return;
      if (size > 0) {
        obey(order);
      } else {
        has_command_ = false;
        obey({.kind = GuardOrder::Kind::end, .kills_at = Instant::min()});
      }
    }
  }

  void obey(const GuardOrder& order) {
    switch (order.kind) {
      case GuardOrder::Kind::run_until:
        if (is_losing_ || warns_at_ == Instant::min()) break;
        warns_at_ = order.warns_at;
        kills_at_ = order.kills_at;
        break;
      case GuardOrder::Kind::start:
        token_ = order.token;
        break;
      case GuardOrder::Kind::end:
        warns_at_ = Instant::min();
        kills_at_ = std::min(kills_at_, order.kills_at);
        break;
      case GuardOrder::Kind::pass_signal:
        early_signal_ = order.signal;
        if (program_ != 0) signal_program(std::exchange(early_signal_, 0));
        break;
      case GuardOrder::Kind::pass_terminal_signal:
        if (program_ == 0) early_signal_ = order.signal;
        if (program_ != 0 && getpgid(program_) != command_group_) signal_program(order.signal);
        break;
    }
  }

  void signal_program(int signal) const {
    if (!exit_code_) kill(getpgid(program_) == program_ ? -program_ : program_, signal);
  }

  void signal_all(int signal) const {
    if (sees_children_) {
      signal_trees(children_of(getpid()), signal);
    } else {
      // The number of a process group is not reused while the group has members.
      if (kill(-program_, signal) != 0) signal_program(signal);
    }
  }

  /// Collects the processes that have ended. Returns false if none is left.
  bool reap(Instant now) {
    for (;;) {
      int status = 0;
      const pid_t ended = waitpid(-1, &status, WNOHANG);
      if (ended <= 0) return ended == 0;
      if (ended != program_ || exit_code_) continue;
      exit_code_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
      leftovers_warned_at_ = now + leftovers_warned_after;
      leftovers_killed_at_ = now + leftovers_killed_after;
    }
  }

  /// Sends the signals that are due. Returns the time at which to look again.
  Instant enforce(Instant now) {
    if (early_signal_ != 0) signal_program(std::exchange(early_signal_, 0));
    if (now >= warns_at_ && !exit_code_) is_losing_ = true;
    const Instant warns_at = std::min(warns_at_, leftovers_warned_at_);
    const Instant kills_at = std::min(kills_at_, leftovers_killed_at_);
    if (!has_warned_ && now < warns_at) return warns_at;
    if (!std::exchange(has_warned_, true)) {
      signal_all(SIGTERM);
      signal_all(SIGCONT);
    }
    return now < kills_at ? kills_at : kill_all(now);
  }

  Instant kill_all(Instant now) {
    signal_all(SIGKILL);
    first_kill_ = std::min(first_kill_, now);
    if (now - first_kill_ >= survivors_reported_after && !std::exchange(has_complained_, true)) {
      dprintf(STDERR_FILENO,
              "coterie: waiting for processes of the program that cannot be killed; they may "
              "belong to another user\n");
    }
    return now + std::clamp<Duration>((now - first_kill_) / 8, kill_pause_least, kill_pause_most);
  }

  /// Waits for this time, for an order, or for the end of a child.
  void sleep_until(Instant when) const {
    itimerspec time{};
    if (when != Instant::max()) {
      const auto seconds = std::chrono::floor<std::chrono::seconds>(when.time_since_epoch());
      time.it_value.tv_sec = seconds.count();
      time.it_value.tv_nsec = std::chrono::nanoseconds(when.time_since_epoch() - seconds).count();
    }
    timer_settime(timer_, TIMER_ABSTIME, &time, nullptr);
    std::array<pollfd, 2> sources{
        {{.fd = signals_, .events = POLLIN, .revents = 0},
         {.fd = has_command_ ? link_ : -1, .events = POLLIN, .revents = 0}}};
    poll(sources.data(), sources.size(), -1);
    std::array<signalfd_siginfo, 4> arrived{};
    (void)!read(signals_, arrived.data(), sizeof arrived);
  }

  int link_;
  const std::vector<std::string>& words_;
  const sigset_t& signal_mask_;
  pid_t command_group_ = getpgrp();
  bool has_terminal_ = has_controlling_terminal();
  bool sees_children_ = sees_children();
  int signals_ = -1;
  timer_t timer_{};

  bool has_command_ = true;
  std::optional<std::uint64_t> token_;
  int early_signal_ = 0;  // a signal for the program that came before its start
  pid_t program_ = 0;
  std::optional<int> exit_code_;
  bool is_losing_ = false;

  Instant warns_at_ = Instant::max();
  Instant kills_at_ = Instant::max();
  Instant leftovers_warned_at_ = Instant::max();
  Instant leftovers_killed_at_ = Instant::max();
  Instant first_kill_ = Instant::max();
  bool has_warned_ = false;
  bool has_complained_ = false;
};

}  // namespace

void become_guard(int link, const std::vector<std::string>& words, const sigset_t& signal_mask) {
  rename_guard();
  const GuardReport report = Guard(link, words, signal_mask).run();
  send(link, &report, sizeof report, MSG_NOSIGNAL);
  _exit(0);
}

}  // namespace coterie::tool
