// The decisions of holders and waiters of a lock. tests/process/coordination_test.py runs them
// against real nodes.

#include <doctest/doctest.h>

#include <chrono>
#include <optional>

#include "client/core/lock_rules.h"

using namespace coterie;
using namespace coterie::client;
using namespace std::chrono_literals;

namespace {

constexpr Instant start{1000s};
constexpr Lease ours{.time_to_live = 10s, .id = 1};
constexpr Lease theirs{.time_to_live = 30s, .id = 2};

Found lock_at(std::uint64_t revision) {
  return {.is_present = revision != 0, .revision = revision, .value = "somebody"};
}

Found lease_at(std::uint64_t revision, const Lease& lease) {
  return {.is_present = true, .revision = revision, .value = encode(lease)};
}

}  // namespace

TEST_CASE("a lease is text, and other text is no lease") {
  CHECK(encode(theirs) == "30000 2");
  CHECK(decode_lease("30000 2") == theirs);
  for (const char* wrong : {"", "30000", "30000 ", "30000 2 ", " 30000 2", "0 2", "-1 2", "x 2",
                            "99999999999 2", "30000 99999999999999999999"}) {
    CAPTURE(wrong);
    CHECK(decode_lease(wrong) == std::nullopt);
  }
}

TEST_CASE("a waiter tries at once, and then waits for the holder's time to live") {
  Waiter waiter(ours);
  CHECK(waiter.takes_at() < start);
  CHECK(waiter.lock_revision() == 0);

  waiter.on_seen(lock_at(5), lease_at(5, theirs), start);
  CHECK(waiter.takes_at() == start + 30s);
  CHECK(waiter.lock_revision() == 5);
  CHECK(waiter.lease_revision() == 5);
  // Nothing has changed, so the time goes on.
  waiter.on_seen(lock_at(5), lease_at(5, theirs), start + 20s);
  CHECK(waiter.takes_at() == start + 30s);
  // A renewal begins it anew.
  waiter.on_seen(lock_at(5), lease_at(6, theirs), start + 29s);
  CHECK(waiter.takes_at() == start + 59s);
  CHECK(waiter.lease_revision() == 6);
}

TEST_CASE("a waiter takes a lock that nobody holds at once") {
  Waiter waiter(ours);
  waiter.on_seen(lock_at(5), lease_at(5, theirs), start);
  waiter.on_seen(lock_at(0), {}, start + 1s);
  CHECK(waiter.takes_at() == start + 1s);
  CHECK(waiter.lock_revision() == 0);
  CHECK(waiter.lease_revision() == 0);
}

TEST_CASE("a waiter recognises a lock that it has taken without hearing of it") {
  Waiter waiter(ours);
  waiter.on_seen(lock_at(5), lease_at(5, ours), start);
  CHECK(waiter.takes_at() == start);
}

TEST_CASE("a lock without a readable lease is held for the waiter's own time to live") {
  Waiter waiter(ours);
  waiter.on_seen(lock_at(5), {}, start);
  CHECK(waiter.takes_at() == start + 10s);
}

TEST_CASE("records that no holder has written are other data") {
  CHECK_FALSE(holds_other_data({}, {}));
  CHECK_FALSE(holds_other_data(lock_at(5), lease_at(5, theirs)));
  CHECK_FALSE(holds_other_data(lock_at(5), lease_at(9, theirs)));
  // Somebody has taken the lock away, and then has put a value in its place.
  CHECK_FALSE(holds_other_data({}, lease_at(9, theirs)));
  CHECK(holds_other_data(lock_at(11), lease_at(9, theirs)));
  CHECK(holds_other_data(lock_at(5), {}));
  CHECK(holds_other_data({}, {.is_present = true, .revision = 5, .value = "until May"}));
}

TEST_CASE("the last short renewal does not hide why a lock is lost") {
  const Error stopped{.code = ErrorCode::unavailable, .message = "stopped"};
  const Error refused{.code = ErrorCode::unauthenticated, .message = "refused"};
  CHECK(cause_of_loss(stopped, {.code = ErrorCode::expired}).message == "stopped");
  CHECK(cause_of_loss(stopped, {.code = ErrorCode::overloaded}).message == "stopped");
  CHECK(cause_of_loss(stopped, refused).message == "refused");
}

TEST_CASE("a holder is warned, and stops to count on the lock, before any waiter takes it") {
  // The request is sent at `start`, and a waiter sees its result at the earliest moment.
  Waiter waiter(ours);
  waiter.on_seen(lock_at(5), lease_at(5, theirs), start);
  Tenure tenure(theirs.time_to_live, start);
  CHECK(tenure.renews_at() == start + 10s);
  CHECK(tenure.warns_at() == start + 20s);
  CHECK(tenure.ends_at() > tenure.warns_at());
  CHECK(tenure.ends_at() < waiter.takes_at());

  tenure.on_renewed(start + 12s);
  CHECK(tenure.renews_at() == start + 22s);
  waiter.on_seen(lock_at(5), lease_at(6, theirs), start + 12s);
  CHECK(tenure.ends_at() < waiter.takes_at());
}
