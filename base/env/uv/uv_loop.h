#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/env/clock.h"
#include "base/env/mailbox.h"
#include "base/env/timers.h"
#include "base/env/turns.h"
#include "base/ids.h"
#include "base/instant.h"

struct uv_loop_s;

namespace coterie {

class OpenSockets;

/// One libuv event loop: the real implementation of Clock, Timers and Mailbox. The thread that
/// calls run() or turn() is the loop's thread. Other threads may only use stop(), mailbox().post(),
/// sockets() and clock(). Before the first turn, the thread that builds the loop may call
/// everything.
///
/// Transports, listeners, workers and other users of the loop must be destroyed before it, on the
/// loop's thread or after that thread has ended. While the loop serves, it blocks SIGPIPE on its
/// thread, so a write to a connection that was reset only returns an error.
class UvLoop final {
 public:
  struct Options {
    /// The maximum number of tasks queued in the loop's mailbox.
    std::size_t mailbox_capacity = 65536;
  };
  /// Says when a hook runs at the end of a turn. All `gather` hooks run before all `flush` hooks.
  enum class TurnEnd : std::uint8_t { gather, flush };
  using HookId = Id<struct HookTag, std::uint64_t>;

  explicit UvLoop(const Options& options);
  UvLoop() : UvLoop(Options{}) {}
  UvLoop(const UvLoop&) = delete;
  UvLoop& operator=(const UvLoop&) = delete;
  /// Drops timers and posted tasks without calling them, and closes what is still open.
  ~UvLoop();

  [[nodiscard]] const Clock& clock() const;
  [[nodiscard]] Timers& timers();
  /// Tells when the loop's turns began and how long they took, accurate to a millisecond.
  [[nodiscard]] const Turns& turns() const;
  /// Returns the mailbox through which other threads post tasks to this loop. After stop(), it
  /// still accepts tasks until run() returns.
  [[nodiscard]] Mailbox& mailbox();

  /// Returns a mailbox for threads that may outlive the loop. It passes tasks on to mailbox(), and
  /// refuses them once the loop is gone.
  [[nodiscard]] std::shared_ptr<Mailbox> lasting_mailbox();

  /// Returns the connections that this loop has taken over from a listener.
  [[nodiscard]] OpenSockets& sockets();

  /// Serves events until stop(). May be called only once.
  void run();
  /// Makes run() return at the end of the turn in which the loop notices this call. Tasks that were
  /// already posted still run. Any thread may call this, even before run().
  void stop();
  /// Runs one turn: waits at most `at_most` for events, and serves them. For tests, and for loops
  /// that are driven from outside.
  void turn(Duration at_most);

  /// Calls `hook` at the end of every turn, just before the loop waits for events. Hooks send the
  /// frames and batches that the turn has collected. Hooks of the same rank run in the order in
  /// which they were added. If a `flush` hook creates work for a `gather` hook, that work waits
  /// until the next turn.
  HookId at_turn_end(TurnEnd rank, std::move_only_function<void()> hook);
  void remove_hook(HookId id);

  /// Starts measuring the length of the current turn (Turns::lengths()), if this is the turn's
  /// first event. Call this just before serving an event of a libuv handle.
  void note_event();

  /// The libuv loop, for code that adds libuv handles of its own. The memory of a handle must live
  /// until its close callback has run, which may be as late as in this class's destructor.
  [[nodiscard]] uv_loop_s* raw();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie
