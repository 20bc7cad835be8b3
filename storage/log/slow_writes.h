#pragma once

#include <optional>

#include "base/env/clock.h"
#include "base/instant.h"

namespace coterie {

/// Detects when an event loop's log writes become slow. On a busy disk, even a write to the page
/// cache may block, which stalls all requests on that loop. The loop should then hand its writes to
/// another thread for a while.
class SlowWrites {
 public:
  struct Options {
    /// Writes are slow if they take longer than this on average.
    Duration slow_write{};
    /// After slow writes are detected, the loop should leave its writes to another thread for this
    /// long.
    Duration pause{};
  };
  SlowWrites(const Clock& clock, const Options& options) : clock_(clock), options_(options) {}

  /// Starts timing a log write on the event loop. Pass the result to end() after the write.
  [[nodiscard]] Instant begin() const { return clock_.now(); }
  void end(Instant began) {
    const Instant now = clock_.now();
    mean_ += (now - began - mean_) / 8;
    if (mean_ <= options_.slow_write) return;
    slow_until_ = now + options_.pause;
    mean_ = {};
  }

  [[nodiscard]] bool is_slow() {
    if (slow_until_ && clock_.now() >= *slow_until_) slow_until_.reset();
    return slow_until_.has_value();
  }

 private:
  const Clock& clock_;
  const Options options_;
  Duration mean_{};  // moving average of the time that a write takes
  std::optional<Instant> slow_until_;
};

}  // namespace coterie
