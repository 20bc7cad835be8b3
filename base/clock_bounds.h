#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/instant.h"

namespace coterie {

/// Says what a node's time rests on (docs/internals/replication.md, Clocks).
enum class ClockTrust : std::uint8_t {
  agreed,       ///< a majority of the members' clocks has agreed on it
  provisional,  ///< no majority is known, so the node follows the earliest clock that may be right
  unverified,   ///< no other clock is known
};

/// The allowed range of the wall clock. The range advances with time: when the monotonic clock
/// reads `t`, the wall time must be between `t + least` and `t + most`.
struct ClockBounds {
  Duration least{0};
  Duration most{0};
  /// Set unless a majority of the clocks has reached the range. Then only the wall time
  /// `t + passed` has certainly passed.
  std::optional<Duration> passed = std::nullopt;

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
