#pragma once

#include <cstdint>

#include "base/instant.h"

namespace coterie::transfer {

/// After a pause, a burst of bytes may be sent at once. Its size is the limit for one second
/// divided by this number.
inline constexpr std::uint64_t burst_part = 10;

/// Limits how many bytes are sent in a second (a token bucket). After a pause, a short burst may be
/// faster. This class only computes times; the caller must wait.
class Throttle {
 public:
  /// `bytes_a_second` must be at least 1.
  Throttle(std::uint64_t bytes_a_second, std::uint64_t burst_bytes);

  /// Returns when the next bytes may be sent. The result is `now` if they may be sent at once.
  [[nodiscard]] Instant ready(Instant now) const;
  /// Counts bytes that are to be sent, and returns when they may be sent. If ready() has just
  /// returned `now`, the caller may send any number of bytes at once. Later bytes then wait longer.
  Instant take(Instant now, std::uint64_t bytes);

 private:
  [[nodiscard]] Duration time_of(std::uint64_t bytes) const;

  std::uint64_t bytes_a_second_;
  Duration burst_;
  Instant paid_at_ = Instant::min();  // the time from which more bytes may be sent
};

}  // namespace coterie::transfer
