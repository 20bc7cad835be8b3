#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/clock_bounds.h"
#include "base/env/clock.h"

namespace coterie {

/// The clock that a shard uses for timestamps and expiry. It returns the machine's wall-clock time,
/// clamped to the bounds in RingView::clock. Used by one thread.
class ClampedClock final : public Clock {
 public:
  explicit ClampedClock(const Clock& own) : own_(own) {}

  void set_bounds(const std::optional<ClockBounds>& bounds, ClockTrust trust = ClockTrust::agreed) {
    bounds_ = bounds;
    trust_ = trust;
  }
  [[nodiscard]] Instant now() const override {
    if (holders_ == 0) return own_.now();
    if (!held_) held_ = own_.now();
    return *held_;
  }
  /// Returns the time even during a Hold, to measure work within one event.
  [[nodiscard]] Instant running_now() const { return own_.now(); }
  [[nodiscard]] WallTime wall_now() const override {
    if (held_wall_) return *held_wall_;
    const WallTime wall = clamped_wall();
    if (holders_ > 0) held_wall_ = wall;
    return wall;
  }
  /// Returns the latest time by which anything may be erased. That is WallTime::max() if a
  /// majority of the clocks has reached wall_now().
  [[nodiscard]] WallTime trusted_until() const {
    if (bounds_ && bounds_->passed) {
      return WallTime(std::chrono::floor<std::chrono::milliseconds>(*bounds_->passed +
                                                                    now().time_since_epoch()));
    }
    return is_verified() ? WallTime::max() : WallTime();
  }
  /// Returns true if wall_now() has been compared with another clock, or needs none.
  [[nodiscard]] bool is_verified() const { return trust_ != ClockTrust::unverified; }
  [[nodiscard]] bool is_agreed() const { return trust_ == ClockTrust::agreed; }
  /// Returns a time that has certainly passed. Background work erases by this time.
  [[nodiscard]] WallTime passed() const { return std::min(wall_now(), trusted_until()); }
  [[nodiscard]] std::uint64_t readings_clamped() const { return readings_clamped_; }

  /// Freezes the clock for the lifetime of this object. All code that handles one short event then
  /// sees the same time, and the system clock is read only once.
  class Hold {
   public:
    explicit Hold(ClampedClock& clock) : clock_(clock) { ++clock_.holders_; }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() {
      if (--clock_.holders_ > 0) return;
      clock_.held_.reset();
      clock_.held_wall_.reset();
    }

   private:
    ClampedClock& clock_;
  };

 private:
  [[nodiscard]] WallTime clamped_wall() const {
    const WallTime wall = own_.wall_now();
    if (!bounds_) return wall;
    const WallTime clamped = bounds_->clamp(now(), wall);
    if (clamped != wall) ++readings_clamped_;
    return clamped;
  }

  const Clock& own_;
  int holders_ = 0;
  mutable std::optional<Instant> held_;
  mutable std::optional<WallTime> held_wall_;
  std::optional<ClockBounds> bounds_;
  ClockTrust trust_ = ClockTrust::agreed;
  mutable std::uint64_t readings_clamped_ = 0;
};

}  // namespace coterie
