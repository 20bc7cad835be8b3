#pragma once

#include <csignal>
#include <cstdint>
#include <string>
#include <vector>

#include "base/instant.h"

/// The guard is a process between `coterie lock` and the program:
///
///     coterie lock --- lock-guard --- the program --- its children
///
/// The command renews the lock, and tells the guard until when the program may run. The guard ends
/// all processes below itself at that time, even if the command is stopped. It has a session of its
/// own, so signals to the command's process group do not reach it. It adopts all orphans below it.
namespace coterie::tool {

/// A message from the command to its guard. Times are those of client::time_since_boot().
struct GuardOrder {
  enum class Kind : std::uint8_t {
    run_until,  // sets both times; has no effect once the guard has begun to end the program
    start,
    end,  // the lock may be lost: sends SIGTERM now, and SIGKILL at `kills_at` or earlier
    pass_signal,
    pass_terminal_signal,  // the terminal has sent the signal to the command's process group
  };
  Kind kind = Kind::run_until;
  int signal = 0;
  std::uint64_t token = 0;
  Instant warns_at{};
  Instant kills_at{};
};

/// The guard's only message. It means that no process of the program is left.
struct GuardReport {
  int exit_code = 0;
  /// True if the program was ended because the lock may be lost.
  bool is_losing = false;
};

/// Turns this process into the guard. It must be a new child of the command, with all signals
/// blocked. `link` is its socket to the command. `signal_mask` is restored for the program.
[[noreturn]] void become_guard(int link, const std::vector<std::string>& words,
                               const sigset_t& signal_mask);

}  // namespace coterie::tool
