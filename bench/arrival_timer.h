#pragma once

#include <functional>
#include <memory>

#include "base/env/uv_loop.h"
#include "base/instant.h"

namespace coterie::bench {

/// A timer for the operations of an open loop, which may be due at any microsecond. The event
/// loop's own timers are too coarse: they count whole milliseconds. Destroy this object before its
/// event loop, and never from within its callback.
class ArrivalTimer {
 public:
  ArrivalTimer(UvLoop& loop, std::move_only_function<void()> callback);
  ArrivalTimer(const ArrivalTimer&) = delete;
  ArrivalTimer& operator=(const ArrivalTimer&) = delete;
  ~ArrivalTimer();

  /// Makes the event loop call the callback once, at the time `at`, or as soon as possible if `at`
  /// has passed. A second call of arm() replaces the time of the first.
  void arm(Instant at);

 private:
  struct State;
  State* state_;  // freed when libuv has closed the timer's handle
};

}  // namespace coterie::bench
