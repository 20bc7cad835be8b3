#include "base/env/alarm.h"

#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <vector>

#include "tests/unit/node/hand_time.h"

namespace coterie::test {
namespace {

using namespace std::chrono_literals;

struct WatchedAlarm {
  using Times = std::vector<Duration>;
  HandClock clock;
  HandTimers timers{clock};
  const Instant began = clock.now();
  Times rings;
  Alarm alarm{clock, timers, [this] { rings.push_back(clock.now() - began); }};
};

TEST_CASE_FIXTURE(WatchedAlarm, "alarm: set() keeps the earliest deadline") {
  alarm.set(began + 3s);
  alarm.set(began + 2s);
  alarm.set(began + 4s);
  timers.advance(5s);
  alarm.set(began);
  timers.advance(5s);
  CHECK(rings == Times{2s, 5s});
}

TEST_CASE_FIXTURE(WatchedAlarm, "alarm: only restart() replaces a running delay") {
  alarm.start(2s);
  alarm.start(1s);
  alarm.set(began);
  timers.advance(5s);
  alarm.start(1s);
  alarm.restart(3s);
  timers.advance(5s);
  CHECK(rings == Times{2s, 8s});
}

TEST_CASE_FIXTURE(WatchedAlarm, "alarm: cancel() and the destructor end the timer") {
  alarm.start(1s);
  CHECK(alarm.is_running());
  alarm.cancel();
  CHECK_FALSE(alarm.is_running());
  Alarm(timers, [] {}).start(1s);
  CHECK(timers.waiting() == 0);
}

TEST_CASE_FIXTURE(WatchedAlarm, "alarm: the callback may start or destroy its alarm") {
  std::unique_ptr<Alarm> own;
  own = std::make_unique<Alarm>(timers, [&] {
    rings.push_back(clock.now() - began);
    rings.size() == 1 ? own->start(2s) : own.reset();
  });
  own->start(1s);
  timers.advance(9s);
  CHECK(rings == Times{1s, 3s});
}

}  // namespace
}  // namespace coterie::test
