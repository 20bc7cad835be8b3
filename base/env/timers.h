#pragma once

#include <cstdint>
#include <functional>

#include "base/ids.h"
#include "base/instant.h"

namespace coterie {

using TimerId = Id<struct TimerTag, std::uint64_t>;

/// The one-shot timers of one event loop. All calls and callbacks happen on that loop's thread.
class Timers {
 public:
  virtual ~Timers() = default;
  /// Calls `callback` once, on the loop's thread, when the delay `after` has elapsed; never from
  /// within start(). Timers that are due at the same instant fire in the order in which they were
  /// started.
  virtual TimerId start(Duration after, std::move_only_function<void()> callback) = 0;
  /// Cancels a timer. Does nothing if it has already fired.
  virtual void cancel(TimerId id) = 0;
};

}  // namespace coterie
