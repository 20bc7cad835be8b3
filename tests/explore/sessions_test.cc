#include <doctest/doctest.h>

#include <string>

#include "tests/explore/explorer.h"
#include "tests/explore/sessions/world.h"

namespace coterie::explore::sessions {
namespace {

std::string violation_of(const Bounds& bounds) {
  const Explored explored = Explorer(World(bounds)).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

TEST_CASE("writes that reach any owners are never unread, also after a purge") {
  CHECK(violation_of({.own_writes = 1, .other_writes = 2, .gets = 3, .purges = 1}) == "");
}

TEST_CASE("a session that forgets its keys reads no older data, whatever the rounds have proved") {
  CHECK(violation_of(
            {.own_writes = 1, .other_writes = 1, .gets = 2, .rounds = 3, .forgets = true}) == "");
}

TEST_CASE("a node whose clock is behind shortens no floor") {
  CHECK(violation_of({.own_writes = 1, .gets = 2, .rounds = 2, .restarts = 1}) == "");
}

TEST_CASE("ranges and gets hold each other's floors") {
  CHECK(violation_of({.keys = 2, .own_writes = 1, .other_writes = 1, .gets = 1, .ranges = 2}) ==
        "");
  CHECK(violation_of({.other_writes = 1, .gets = 1, .ranges = 2, .rounds = 2}) == "");
}

TEST_CASE("a session that changes sites reads no older data") {
  CHECK(violation_of(
            {.own_writes = 1, .other_writes = 1, .gets = 2, .ranges = 1, .has_sites = true}) == "");
}

TEST_CASE("a session goes on without the owners that have always been away") {
  CHECK(violation_of({.own_writes = 2,
                      .other_writes = 1,
                      .gets = 2,
                      .forgets = true,
                      .checks_progress = true}) == "");
  CHECK(violation_of({.own_writes = 2,
                      .other_writes = 1,
                      .gets = 2,
                      .forgets = true,
                      .has_two_owners = true,
                      .checks_progress = true}) == "");
}

TEST_CASE("a record that a query has left out does not return") {
  CHECK(violation_of(
            {.other_writes = 2, .gets = 1, .ranges = 1, .queries = 2, .checks_progress = true}) ==
        "");
}

TEST_CASE("a late answer does not undo the floor of a later call") {
  CHECK(violation_of({.own_writes = 2, .other_writes = 1, .gets = 3, .has_late_receipts = true}) ==
        "");
}

}  // namespace
}  // namespace coterie::explore::sessions
