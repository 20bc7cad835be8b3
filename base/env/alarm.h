#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/instant.h"

namespace coterie {

/// A timer that belongs to an object, and ends with it. It waits for one deadline at a time, and
/// then calls `ring` once. `ring` may set the alarm again. It may also destroy the alarm, if it
/// uses none of its captures afterwards. Used by one thread.
class Alarm {
 public:
  Alarm(const Clock& clock, Timers& timers, std::function<void()> ring)
      : clock_(&clock), timers_(timers), ring_(std::move(ring)) {}
  /// Without a clock, the alarm takes only delays: do not call set().
  Alarm(Timers& timers, std::function<void()> ring) : timers_(timers), ring_(std::move(ring)) {}
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;
  ~Alarm() { cancel(); }

  /// Rings at the time `at`, unless an earlier deadline is set or a delay is running.
  void set(Instant at) {
    if (at_ && *at_ <= at) return;
    check(clock_ != nullptr, "an alarm that takes deadlines has a clock");
    cancel();
    const Instant now = clock_->now();
    arm(at, std::max(at, now) - now);
  }
  /// Rings after a delay. Does nothing if the alarm is already running.
  void start(Duration after) {
    if (!at_) arm(Instant::min(), after);
  }
  /// Rings after a delay, and forgets any other deadline.
  void restart(Duration after) {
    cancel();
    start(after);
  }
  void cancel() {
    if (at_) timers_.cancel(timer_);
    at_.reset();
  }
  [[nodiscard]] bool is_running() const { return at_.has_value(); }

 private:
  void arm(Instant at, Duration after) {
    at_ = at;
    timer_ = timers_.start(after, [this] {
      at_.reset();
      ring_();
    });
  }

  const Clock* clock_ = nullptr;
  Timers& timers_;
  std::function<void()> ring_;
  std::optional<Instant> at_;  // Instant::min() while a delay is running
  TimerId timer_;
};

}  // namespace coterie
