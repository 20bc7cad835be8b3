#pragma once

#include <cstdint>

#include "base/instant.h"

namespace coterie::transfer {

/// Divide a rate in bytes per second by this to get a Throttle's burst size. After an idle period,
/// a tenth of a second's worth of bytes may then be sent at once.
inline constexpr std::uint64_t burst_part = 10;

/// A token bucket that limits the bytes sent per second. It allows a short burst after an idle
/// period. It only computes when sending may continue; the caller does the waiting.
class Throttle {
 public:
  /// `bytes_a_second` is the average rate, and must be at least 1. After an idle period,
  /// `burst_bytes` may be sent without waiting.
  Throttle(std::uint64_t bytes_a_second, std::uint64_t burst_bytes);
  /// Allows the burst of `burst_part`. A rate of 0 counts as 1.
  explicit Throttle(std::uint64_t bytes_a_second);

  [[nodiscard]] std::uint64_t bytes_a_second() const { return bytes_a_second_; }

  /// Returns the earliest time at which more bytes may be sent, or `now` if there is no need to
  /// wait.
  [[nodiscard]] Instant ready(Instant now) const;
  /// Counts `bytes` towards the rate limit, and returns the time at which they may be sent. That
  /// time depends only on earlier calls. A large `bytes` delays the next send, not this one.
  Instant take(Instant now, std::uint64_t bytes);

 private:
  [[nodiscard]] Duration time_of(std::uint64_t bytes) const;

  std::uint64_t bytes_a_second_;
  Duration burst_;
  Instant paid_at_ = Instant::min();  // the earliest time at which more bytes may be sent
};

}  // namespace coterie::transfer
