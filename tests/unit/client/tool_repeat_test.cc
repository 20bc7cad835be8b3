#include <doctest/doctest.h>

#include <chrono>

#include "tools/repeat.h"

namespace coterie::tool {

TEST_CASE("an attempt is repeated until it succeeds") {
  int attempts = 0;
  CHECK(repeat_until({.timeout = std::chrono::hours(1), .pause = {}},
                     [&attempts] { return ++attempts == 3; }));
  CHECK(attempts == 3);
}

TEST_CASE("without time to repeat it, an attempt is still made once") {
  for (const bool succeeds : {false, true}) {
    int attempts = 0;
    const auto attempt = [&] {
      ++attempts;
      return succeeds;
    };
    CHECK(repeat_until({.timeout = {}, .pause = {}}, attempt) == succeeds);
    CHECK(attempts == 1);
  }
}

}  // namespace coterie::tool
