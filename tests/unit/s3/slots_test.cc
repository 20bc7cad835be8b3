#include "node/s3/server/slots.h"

#include <doctest/doctest.h>

#include "tests/unit/node/hand_time.h"

namespace coterie::s3::slots_test {

TEST_CASE("paused downloads go on one by one, and a new request does not wait for them") {
  HandClock clock;
  HandTimers timers(clock);
  Slots slots(clock, timers, MemoryPlan{});
  int returned = 0;
  for (std::uint64_t id = 1; id <= 100; ++id) {
    slots.request_again(ConnectionId{id}, [&returned](bool /*is_granted*/) { ++returned; });
  }
  timers.advance(9 * limits::s3_viewer_gap);
  CHECK(returned == 10);
  slots.request(ConnectionId{101}, [](bool /*is_granted*/) {});
  CHECK(slots.holds(ConnectionId{101}));
  timers.advance(90 * limits::s3_viewer_gap);
  CHECK(returned == 100);
}

}  // namespace coterie::s3::slots_test
