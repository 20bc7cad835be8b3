#pragma once

#include <functional>
#include <memory>

#include "base/env/uv/uv_loop.h"
#include "base/instant.h"

namespace coterie::bench {

/// A high-resolution timer that starts the operations of an open-loop benchmark. The event loop's
/// own timers are too coarse, because they count whole milliseconds. Destroy this object before its
/// event loop, and never from within its callback.
class ArrivalTimer {
 public:
  ArrivalTimer(UvLoop& loop, std::move_only_function<void()> callback);
  ArrivalTimer(const ArrivalTimer&) = delete;
  ArrivalTimer& operator=(const ArrivalTimer&) = delete;
  ~ArrivalTimer();

  /// Schedules one call of the callback at time `at`, or as soon as possible if `at` has passed.
  /// Calling arm() again reschedules the pending call.
  void arm(Instant at);

 private:
  struct State;
  // The timer's descriptor, libuv handle and callback. They are freed only when libuv has closed
  // the handle.
  State* state_;
};

}  // namespace coterie::bench
