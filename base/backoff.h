#pragma once

#include <algorithm>
#include <cstdint>

#include "base/instant.h"
#include "base/random.h"

namespace coterie {

/// Returns a random duration between 0 and `most`, inclusive.
[[nodiscard]] inline Duration jitter(Random& random, Duration most) {
  if (most <= Duration::zero()) return Duration::zero();
  return Duration(
      static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(most.count()) + 1)));
}

/// Exponential backoff: the pause between attempts doubles from `least` up to `most`.
struct Backoff {
  Duration least;
  Duration most;

  /// Returns `least` doubled this many times, but no more than `most`. Doubling ends after 20
  /// times, so that the result cannot overflow.
  [[nodiscard]] constexpr Duration doubled(std::uint32_t times) const {
    return std::min(least * (std::int64_t{1} << std::min(times, 20U)), most);
  }

  /// Returns the pause after `failures` consecutive failures. It is a random 50% to 100% of the
  /// doubled pause, so that callers that failed together do not retry together.
  [[nodiscard]] Duration pause(std::uint32_t failures, Random& random) const {
    const Duration whole = doubled(failures == 0 ? 0 : failures - 1);
    return whole / 2 + jitter(random, whole / 2);
  }
};

}  // namespace coterie
