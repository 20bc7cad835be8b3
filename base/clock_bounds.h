#pragma once

#include <algorithm>
#include <chrono>

#include "base/instant.h"

namespace coterie {

/// The allowed range of the wall clock. The range advances with time: when the monotonic clock
/// reads `t`, the wall time must be between `t + least` and `t + most`.
struct ClockBounds {
  Duration least{0};
  Duration most{0};

  bool operator==(const ClockBounds&) const = default;

  /// Returns `wall`, or the nearest bound if `wall` is out of range.
  [[nodiscard]] WallTime clamp(Instant now, WallTime wall) const {
    const auto at = [now](Duration bound) {
      return WallTime(
          std::chrono::floor<std::chrono::milliseconds>(bound + now.time_since_epoch()));
    };
    return std::clamp(wall, at(least), at(most));
  }
};

}  // namespace coterie
