#include <doctest/doctest.h>

#include <chrono>
#include <thread>

#include "client/tool/outage.h"

namespace coterie::tool {
namespace {

/// Returns how often a failing attempt is made that takes longer than all of the patience.
int attempts_within(std::chrono::milliseconds retry_for) {
  const Interruption signals;
  Patience patience(signals, false, 0);
  patience.retry_for = retry_for;
  int attempts = 0;
  const auto done = Outage("the cluster", patience).insist([&]() -> Result<void> {
    ++attempts;
    std::this_thread::sleep_for(2 * retry_for);
    return fail(ErrorCode::unavailable, "too few owners");
  });
  CHECK_FALSE(done.has_value());
  return attempts;
}

}  // namespace

TEST_CASE("an attempt that fails after long work is repeated once") {
  CHECK(attempts_within(std::chrono::milliseconds(10)) == 2);
}

TEST_CASE("without patience, no attempt is repeated") {
  CHECK(attempts_within({}) == 1);
}

}  // namespace coterie::tool
