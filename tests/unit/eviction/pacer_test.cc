#include "node/eviction/pacer.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

namespace coterie::eviction::pacer_test {

using namespace std::chrono_literals;

struct Paced {
  void step(std::uint64_t room_bytes, Duration now = {}) {
    for (auto& resume : pacer.step(room_bytes, Instant(now))) resume();
  }
  void delay(char name, std::size_t bytes, Duration until = 900ms) {
    REQUIRE_FALSE(pacer.begin({bytes}));
    pacer.delay({bytes}, Instant(until), 1, [this, name] { resumed += name; });
  }

  Pacer pacer;
  std::string resumed;
};

TEST_CASE_FIXTURE(Paced, "writes wait for room in their order, but not beyond their time") {
  step(150);
  CHECK(pacer.begin({100}));
  delay('a', 100);
  delay('b', 10);
  delay('c', 100, 500ms);
  step(49);
  CHECK(resumed.empty());
  step(11);
  CHECK(resumed == "ab");
  step(0, 500ms);
  CHECK(resumed == "abc");
  CHECK_FALSE(pacer.is_idle());
  pacer.end(310);
  CHECK(pacer.is_idle());
}

TEST_CASE_FIXTURE(Paced, "a large write saves up its room, and stays announced after its end") {
  step(100);
  step(100);
  delay('a', 350);
  step(100);
  CHECK(pacer.saved_bytes() == 200);  // the room of a step without waiting writes is not saved
  CHECK(pacer.waiting_bytes() == 150);
  step(100);
  CHECK(resumed.empty());
  step(100);
  CHECK(resumed == "a");
  pacer.end(350);
  for (std::size_t i = 0; i < limits::eviction_lag_steps; ++i) {
    CHECK(pacer.coming_bytes() == 350);
    step(100);
  }
  CHECK(pacer.coming_bytes() == 0);
}

TEST_CASE_FIXTURE(Paced, "a write that must begin soon has all its room made before that") {
  step(10);
  delay('a', 300, 800ms);
  delay('b', 200, 400ms);
  step(10, 199ms);
  CHECK(pacer.saved_bytes() == 20);
  step(10, 200ms);
  CHECK(pacer.saved_bytes() == 230);
  CHECK(pacer.waiting_bytes() == 270);
  step(0, 400ms);
  CHECK(resumed == "b");
  CHECK(pacer.saved_bytes() == 300);
  CHECK(pacer.waiting_bytes() == 0);
}

TEST_CASE_FIXTURE(Paced, "small writes to other keys pass a large one, but do not starve it") {
  step(100);
  delay('a', 699);
  delay('b', 1);
  for (int steps = 0; steps < 8; ++steps) {
    CHECK(resumed.empty());
    CHECK(pacer.begin({.bytes = 25, .key_hash = 1}));
    CHECK_FALSE(pacer.begin({.bytes = 1, .key_hash = 1}));
    pacer.end(25);
    step(100);
  }
  CHECK(resumed == "ab");
}

TEST_CASE_FIXTURE(Paced, "the parts of an answered transaction stay announced, and take no room") {
  step(200);
  CHECK(pacer.begin({100}));
  pacer.end(100);
  pacer.announce(90);
  CHECK(pacer.begin({100}));
  pacer.end(100);
  for (std::size_t i = 0; i < 2 * limits::eviction_lag_steps; ++i) step(0);
  CHECK(pacer.coming_bytes() == 90);
  CHECK_FALSE(pacer.is_idle());
  pacer.end(90);
  CHECK(pacer.is_idle());
}

TEST_CASE_FIXTURE(Paced, "a write that hangs holds back only its own shard") {
  step(100);
  CHECK(pacer.begin({100}));
  for (std::size_t i = 0; i < limits::eviction_announced_steps; ++i) step(100);
  CHECK(pacer.coming_bytes() == 0);
  CHECK_FALSE(pacer.begin({1}));
}

}  // namespace coterie::eviction::pacer_test
