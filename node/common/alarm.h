#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/instant.h"

namespace coterie {

/// A timer that keeps only the earliest deadline passed to set(). At that deadline, it invokes the
/// callback `ring` once. Used by one thread.
class Alarm {
 public:
  Alarm(const Clock& clock, Timers& timers, std::function<void()> ring)
      : clock_(clock), timers_(timers), ring_(std::move(ring)) {}
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;
  ~Alarm() { timers_.cancel(timer_); }

  void set(Instant at) {
    if (at_ && *at_ <= at) return;
    timers_.cancel(timer_);
    at_ = at;
    const Instant now = clock_.now();
    timer_ = timers_.start(std::max(at, now) - now, [this] {
      at_.reset();
      ring_();
    });
  }

 private:
  const Clock& clock_;
  Timers& timers_;
  std::function<void()> ring_;
  std::optional<Instant> at_;
  TimerId timer_;
};

}  // namespace coterie
