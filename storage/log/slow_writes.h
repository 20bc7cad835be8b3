#pragma once

#include <optional>
#include <utility>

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
    /// After this long without a write, the file system may have been frozen. The next write then
    /// counts as slow, so that a loop with few writes does not get stuck in it.
    Duration idle = Duration::max();
  };
  SlowWrites(const Clock& clock, const Options& options) : clock_(clock), options_(options) {}

  /// Call this after each write on the event loop. The write is timed from the call of is_slow().
  void end() {
    const Instant now = clock_.now();
    mean_ += (now - last_write_ - mean_) / 8;
    if (mean_ <= options_.slow_write) return;
    slow_until_ = now + options_.pause;
    mean_ = {};
  }

  /// Call this once before each write. Returns true if another thread should make it.
  [[nodiscard]] bool is_slow() {
    const Instant now = clock_.now();
    if (slow_until_ && now >= *slow_until_) slow_until_.reset();
    return now - std::exchange(last_write_, now) > options_.idle || slow_until_.has_value();
  }

 private:
  const Clock& clock_;
  const Options options_;
  Duration mean_{};  // moving average of the time that a write takes
  std::optional<Instant> slow_until_;
  Instant last_write_;
};

}  // namespace coterie
