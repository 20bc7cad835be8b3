#include "node/service/stall_watch.h"

#include <doctest/doctest.h>

#include <chrono>

namespace coterie::service {

TEST_CASE("a node doubts its membership only after a stall that can cause a removal") {
  using std::chrono::seconds;
  Instant now;
  StallWatch watch(now);
  const auto doubts_after = [&](seconds gap, const autopilot::Policy& policy) {
    now += gap;
    watch.note_running(now, policy);
    return watch.may_be_removed();
  };
  const autopilot::Policy heals{.replace_after = seconds(60)};
  CHECK_FALSE(doubts_after(seconds(1000), {.joins = true}));
  CHECK_FALSE(doubts_after(seconds(1000), {.replace_after = seconds(60), .is_dry_run = true}));
  CHECK_FALSE(doubts_after(seconds(60), heals));
  CHECK(doubts_after(seconds(70), heals));
  CHECK(doubts_after(StallWatch::time_to_hear - seconds(1), heals));
  CHECK_FALSE(doubts_after(seconds(1), heals));
}

}  // namespace coterie::service
