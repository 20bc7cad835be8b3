#pragma once

#include "base/histogram.h"
#include "base/instant.h"

namespace coterie {

/// Reports how long events may have waited for an event loop to handle them. A turn begins when the
/// loop wakes. Events that arrive during a turn wait in the kernel for the next one. Call the
/// methods on the loop's thread, while it is handling connection events.
class Turns {
 public:
  virtual ~Turns() = default;
  /// The start of the current turn. Its events have waited at least since then.
  [[nodiscard]] virtual Instant began() const = 0;
  /// The earliest time at which the turn's events can have arrived. If the loop was idle before
  /// this turn, that is began(). Otherwise it is the start of the previous turn.
  [[nodiscard]] virtual Instant waits_since() const = 0;
  /// Returns a histogram of turn durations, or null if they are not measured. During a turn the
  /// loop does not poll for new events.
  [[nodiscard]] virtual const Histogram* lengths() const { return nullptr; }

  struct Busy {
    Duration earlier{};  ///< in all turns that have ended
    Duration in_turn{};
    Duration in_event{};  ///< since the current event (socket, timers or mailbox) began
  };
  /// Returns how long the loop has handled events. The times stay 0 if they are not measured.
  [[nodiscard]] virtual Busy busy() const { return {}; }
};

}  // namespace coterie
