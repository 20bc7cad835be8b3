#include <doctest/doctest.h>

#include <chrono>

#include "tools/coterie/outage.h"

namespace coterie::tool {
namespace {

/// Returns how often a failing attempt is made.
int attempts_within(Duration retry_for) {
  const Interruption signals;
  Patience patience(signals, false, 0);
  patience.retry_for = retry_for;
  int attempts = 0;
  const auto done = Outage("the cluster", patience).insist([&]() -> Result<void> {
    ++attempts;
    return fail(ErrorCode::unavailable, "too few owners");
  });
  CHECK_FALSE(done.has_value());
  return attempts;
}

}  // namespace

TEST_CASE("an attempt that outlasts all patience is repeated once") {
  CHECK(attempts_within(std::chrono::nanoseconds(1)) == 2);
}

TEST_CASE("without patience, no attempt is repeated") {
  CHECK(attempts_within({}) == 1);
}

TEST_CASE("rate limit: the wait is no outage") {
  int attempts = 0;
  CHECK(Outage("the cluster", Patience(Duration())).insist([&]() -> Result<void> {
    if (++attempts > 1) return {};
    return fail(ErrorCode::overloaded, "too fast", ErrorReason::rate_limited);
  }));
}

TEST_CASE("a failover repeats only what the caller calls passing") {
  for (const bool passes : {false, true}) {
    int attempts = 0;
    const auto attempt = [&attempts]() -> Result<void> {
      ++attempts;
      return fail(ErrorCode::unavailable, "too few owners");
    };
    Outage outage("the cluster", Patience(Duration()));
    CHECK_FALSE(outage.fail_over(attempt, [passes](const Error&) { return passes; }).has_value());
    CHECK(attempts == (passes ? 2 : 1));
  }
}

}  // namespace coterie::tool
