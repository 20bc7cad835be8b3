#pragma once

#include <cstdint>

#include "base/instant.h"

namespace coterie::transfer {

/// The burst allowed after an idle period is the per-second rate limit divided by this number.
inline constexpr std::uint64_t burst_part = 10;

/// A token bucket that limits the bytes sent per second. It allows a short burst after an idle
/// period. It only computes when sending may continue; the caller does the waiting.
class Throttle {
 public:
  /// `bytes_a_second` is the average rate, and must be at least 1. After an idle period,
  /// `burst_bytes` may be sent without waiting.
  Throttle(std::uint64_t bytes_a_second, std::uint64_t burst_bytes);

  /// Returns the earliest time at which more bytes may be sent, or `now` if there is no need to
  /// wait.
  [[nodiscard]] Instant ready(Instant now) const;
  /// Charges `bytes` against the rate limit, and returns the time at which they may be sent. That
  /// time is the same as ready(now): a large amount only delays later sends.
  Instant take(Instant now, std::uint64_t bytes);

 private:
  [[nodiscard]] Duration time_of(std::uint64_t bytes) const;

  std::uint64_t bytes_a_second_;
  Duration burst_;
  Instant paid_at_ = Instant::min();  // the earliest time at which more bytes may be sent
};

}  // namespace coterie::transfer
