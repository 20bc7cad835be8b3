#include "node/ports/redis/server/shared_homes.h"

#include <doctest/doctest.h>

#include <chrono>

namespace coterie::shared_homes_test {

using namespace std::chrono_literals;

TEST_CASE("pipelines share a home after they have met, and only while it is busy") {
  redis::SharedHomes homes;
  const Instant now;
  CHECK_FALSE(homes.use(7, now));
  homes.note(7, false, now);
  CHECK_FALSE(homes.use(7, now));
  SUBCASE("a conflict") {
    homes.note(7, true, now);
  }
  SUBCASE("two requests at once") {
    CHECK_FALSE(homes.use(7, now));
    homes.note(7, false, now);
  }
  CHECK_FALSE(homes.use(7 + 256, now));
  CHECK(homes.use(7, now + 900ms));
  CHECK(homes.use(7, now + 1800ms));
  CHECK_FALSE(homes.use(7, now + 3s));
}

}  // namespace coterie::shared_homes_test
