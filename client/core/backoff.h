#pragma once

#include <algorithm>
#include <cstdint>

#include "base/instant.h"
#include "base/random.h"

namespace coterie::client {

/// Returns a random duration between 0 and `most`, inclusive.
[[nodiscard]] inline Duration jitter(Random& random, Duration most) {
  if (most <= Duration::zero()) return Duration::zero();
  return Duration(
      static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(most.count()) + 1)));
}

/// Exponential backoff with jitter. The upper bound on the retry delay doubles with each failure,
/// up to `most`. The actual delay is a random 50% to 100% of that bound, so that clients that
/// failed together do not retry together.
struct Backoff {
  Duration least;
  Duration most;

  /// Returns the retry delay after `failures` consecutive failures.
  [[nodiscard]] Duration pause(std::uint32_t failures, Random& random) const {
    const std::uint32_t doublings = std::min(failures == 0 ? 0 : failures - 1, 20U);
    const Duration whole = std::min(least * (std::int64_t{1} << doublings), most);
    return whole / 2 + jitter(random, whole / 2);
  }
};

}  // namespace coterie::client
