#include "base/backoff.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>

#include "base/instant.h"
#include "base/random.h"

using coterie::Backoff;
using coterie::Duration;
using coterie::Random;
using namespace std::chrono_literals;

TEST_CASE("a backoff doubles its pause up to the limit") {
  constexpr Backoff backoff{.least = 10ms, .most = 70ms};
  CHECK(backoff.doubled(0) == 10ms);
  CHECK(backoff.doubled(1) == 20ms);
  CHECK(backoff.doubled(2) == 40ms);
  CHECK(backoff.doubled(3) == 70ms);
  CHECK(backoff.doubled(std::numeric_limits<std::uint32_t>::max()) == 70ms);
}

TEST_CASE("a backoff without a limit does not overflow") {
  constexpr Backoff backoff{.least = 1h, .most = Duration::max()};
  CHECK(backoff.doubled(20) == 1h * (1 << 20));
  CHECK(backoff.doubled(64) == backoff.doubled(20));
}

TEST_CASE("the pause of a backoff is between half of the doubled pause and all of it") {
  constexpr Backoff backoff{.least = 4ns, .most = 16ns};
  Random random(1);
  std::uint32_t failures = 0;
  for (const Duration whole : {4ns, 4ns, 8ns, 16ns, 16ns}) {
    Duration shortest = Duration::max();
    Duration longest = Duration::min();
    for (int draw = 0; draw < 200; ++draw) {
      const Duration pause = backoff.pause(failures, random);
      shortest = std::min(shortest, pause);
      longest = std::max(longest, pause);
    }
    CHECK(shortest == whole / 2);
    CHECK(longest == whole);
    ++failures;
  }
}

TEST_CASE("jitter draws no number if its range is empty") {
  Random random(1);
  CHECK(coterie::jitter(random, 0ns) == 0ns);
  CHECK(coterie::jitter(random, -1ns) == 0ns);
  CHECK(random.next() == Random(1).next());
}
