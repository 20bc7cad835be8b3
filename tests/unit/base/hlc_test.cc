#include "base/hlc.h"

#include <doctest/doctest.h>

using coterie::HybridClock;
using coterie::Timestamp;
using coterie::WallTime;
using namespace std::chrono_literals;

TEST_CASE("timestamps rise while the wall clock stands or falls") {
  HybridClock clock;
  const WallTime now{1000ms};
  const Timestamp first = clock.make(now);
  const Timestamp second = clock.make(now);
  const Timestamp third = clock.make(now - 500ms);
  CHECK(first.wall_ms() == 1000);
  CHECK(first < second);
  CHECK(second < third);
}

TEST_CASE("a floor is exceeded without dragging the clock along") {
  HybridClock clock;
  const WallTime now{1000ms};
  const Timestamp floor{(9'000'000ULL << 16)};
  CHECK(clock.make_above(now, floor) > floor);
  CHECK(clock.make(now) < floor);
}
