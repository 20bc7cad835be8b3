#pragma once

#include <cstdint>
#include <optional>

#include "base/instant.h"

namespace coterie::transfer {

/// Measures the transfer rate of incoming streams: the bytes received in the last few minutes,
/// divided by the time during which streams were active. The result does not change while no stream
/// is active.
class StreamPace {
 public:
  /// Starts measuring transfer time, unless the measurement is running already. Call this while a
  /// stream is waiting for a reply, so that the wait counts as transfer time.
  void wait(Instant now);
  /// Adds received bytes to the measurement of the transfer rate.
  void count(Instant now, std::uint64_t bytes);
  /// Stops measuring transfer time. Call this when there is nothing to stream, so that idle time
  /// does not lower the measured transfer rate.
  void rest();
  /// Returns the measured speed, or 0 if nothing has arrived yet.
  [[nodiscard]] std::uint64_t bytes_a_second() const;

 private:
  // When the current measuring interval began. count() adds the interval to took_ and begins the
  // next. Empty while no stream is active.
  std::optional<Instant> since_;
  Duration took_{0};
  std::uint64_t bytes_ = 0;
};

}  // namespace coterie::transfer
