#include "node/eviction/pacer.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

namespace coterie::eviction::pacer_test {

using namespace std::chrono_literals;

TEST_CASE("writes wait for room in the order of their arrival, but not beyond their time") {
  Pacer pacer;
  std::string resumed;
  const auto step = [&](std::uint64_t room_bytes, Duration now) {
    for (auto& resume : pacer.step(room_bytes, Instant(now))) resume();
  };
  step(150, 0ms);
  CHECK(pacer.begin(100));
  CHECK(pacer.begin(100));
  pacer.end(100);
  pacer.end(100);
  CHECK_FALSE(pacer.begin(100));  // the writes of this step are not counted yet
  for (const char name : {'a', 'b', 'c'}) {
    pacer.delay(100, Instant(name == 'c' ? 500ms : 900ms), [&resumed, name] { resumed += name; });
  }
  step(50, 5ms);
  CHECK(resumed.empty());  // the last step has exceeded its room by 50 bytes
  step(50, 10ms);
  CHECK(resumed == "a");
  step(50, 20ms);
  CHECK(resumed == "a");  // it still runs
  step(0, 500ms);
  CHECK(resumed == "ac");
  pacer.end(100);
  pacer.end(100);
  step(200, 505ms);
  step(50, 510ms);
  CHECK(resumed == "acb");
  CHECK_FALSE(pacer.is_idle());
  pacer.end(100);
  CHECK(pacer.is_idle());
}

}  // namespace coterie::eviction::pacer_test
