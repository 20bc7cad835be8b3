#include "node/ports/s3/server/slots.h"

#include <doctest/doctest.h>

#include "node/ports/s3/server/paused_extents.h"
#include "tests/unit/node/hand_time.h"

namespace coterie::s3::slots_test {

TEST_CASE("paused downloads resume one by one, and a new request does not wait for them") {
  HandClock clock;
  HandTimers timers(clock);
  Slots slots(clock, timers, MemoryPlan{});
  int resumed = 0;
  for (std::uint64_t id = 1; id <= 200; ++id) {
    slots.request_again(ConnectionId{id}, [&resumed](bool /*is_granted*/) { ++resumed; });
  }
  timers.advance(limits::s3_viewer_gap);
  const int at_first = resumed;
  CHECK(at_first == 6);  // one at once, four to catch up, and one after the gap
  slots.request(ConnectionId{201}, [](bool /*is_granted*/) {});
  CHECK(slots.holds(ConnectionId{201}));
  timers.advance(100 * limits::s3_viewer_gap);
  CHECK(resumed == at_first + 100);
}

TEST_CASE("paused downloads remember all their parts while the shard has room") {
  const Extents all(limits::s3_parts, {.upload = "u", .bytes = 1});
  std::size_t room = shared_paused_extents_a_slot;
  {
    PausedExtents first(room);
    PausedExtents second(room);
    PausedExtents third(room);
    for (PausedExtents* each : {&first, &second, &third}) each->keep(all);
    CHECK(room == 0);
    CHECK(third.take().size() == own_paused_extents);
    CHECK(first.take().size() == all.size());
    third.keep(all);
    CHECK(third.take().size() == all.size());
  }
  CHECK(room == shared_paused_extents_a_slot);
}

}  // namespace coterie::s3::slots_test
