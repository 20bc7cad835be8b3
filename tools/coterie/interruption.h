#pragma once

namespace coterie::tool {

/// While an object of this class exists, Ctrl-C and SIGTERM do not terminate the program. Instead,
/// signal() reports which one arrived, so that the command can finish cleanly. A second signal
/// terminates the program at once. A signal that was ignored at program start stays ignored.
class Interruption {
 public:
  Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;
  ~Interruption();

  /// Returns the signal that arrived, or 0 if there was none.
  [[nodiscard]] int signal() const;
  /// Lets the first signal terminate the program if nobody reads its standard error. Each message
  /// blocks then, so the command cannot finish cleanly.
  static void guard_against_stalled_errors();
  /// Terminates the program as if `signal` had killed it, so that a calling shell script stops too.
  static void end_by(int signal);
};

}  // namespace coterie::tool
