#pragma once

#include <functional>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/instant.h"

namespace coterie {

/// Waits for a shard's in-flight requests to finish before the shard stops. Used by one thread.
class Drain {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    /// Returns true if no requests are in flight and all clients have disconnected.
    std::function<bool()> is_idle;
  };

  explicit Drain(Parts parts) : parts_(std::move(parts)) {}

  /// Calls `done` once, when the shard is idle or after the timeout limits::drain_most, whichever
  /// comes first. Call start() only once.
  void start(std::move_only_function<void()> done);

 private:
  [[nodiscard]] bool is_over() const;
  void look();

  Parts parts_;
  Instant since_;
  Alarm alarm_{parts_.timers, [this] { look(); }};
  std::move_only_function<void()> done_;
};

}  // namespace coterie
