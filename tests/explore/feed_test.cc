#include <doctest/doctest.h>

#include <string>

#include "tests/explore/explorer.h"
#include "tests/explore/feed/world.h"

using namespace coterie::explore;
using feed::Mistake;
using feed::Pace;

namespace {

const std::string wrong_order = "an older state follows a newer one";
const std::string early_round = "a round has ended without an acknowledged write";
const std::string needless_gap = "a gap has come with fewer than two faulty nodes";
const std::string wrong_mirror = "all is quiet, but the mirror differs from the bucket";

std::string feed_violation_in(const feed::Scope& scope) {
  const Explored explored = Explorer(feed::World(scope)).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

/// Returns what goes wrong, without the steps that lead there.
std::string harm_of(Mistake mistake, feed::Scope scope) {
  scope.mistake = mistake;
  const std::string violation = feed_violation_in(scope);
  return violation.substr(0, violation.find('\n'));
}

}  // namespace

TEST_CASE("a reader follows two writes that overlap with its start and its reads") {
  for (const char* writes : {"pd", "dp"}) {
    CHECK(feed_violation_in(
              {.writes = writes, .has_early_writes = true, .pace = Pace::slow_answers}) == "");
  }
}

TEST_CASE("a reader survives its own crash and a power loss of the nodes") {
  CHECK(
      feed_violation_in(
          {.has_early_writes = true, .power_losses = 1, .crashes = 1, .pace = Pace::slow_reads}) ==
      "");
  CHECK(feed_violation_in({.writes = "pd", .crashes = 1}) == "");
}

TEST_CASE("dropped notes are made up for by other nodes, or they are a gap") {
  CHECK(feed_violation_in({.has_early_writes = true, .trims = 3, .has_latecomer = true}) == "");
  CHECK(feed_violation_in({.has_early_writes = true, .trims = 2, .crashes = 1}) == "");
  CHECK(feed_violation_in({.writes = "dp", .has_early_writes = true, .trims = 1}) == "");
}

TEST_CASE("a wiped disk is made up for by other nodes, and a second loss may be a gap") {
  CHECK(feed_violation_in({.has_early_writes = true, .wipes = 1, .pace = Pace::slow_reads}) == "");
  CHECK(feed_violation_in({.has_early_writes = true, .trims = 1, .wipes = 1}) == "");
  CHECK(feed_violation_in({.has_early_writes = true, .wipes = 1, .has_latecomer = true}) == "");
  CHECK(feed_violation_in({.writes = "p", .wipes = 2}) == "");
}

TEST_CASE("a reader follows the replacement of a node, and a loss after it") {
  CHECK(feed_violation_in({.has_early_writes = true, .has_replacement = true}) == "");
  CHECK(feed_violation_in({.trims = 1, .has_replacement = true}) == "");
  CHECK(feed_violation_in({.wipes = 1, .has_replacement = true}) == "");
}

TEST_CASE("each rule for notes is needed") {
  CHECK(harm_of(Mistake::unnoted_repairs, {.wipes = 1}) == wrong_mirror);
  // The stamp of a place reveals a number that is given again, so this costs only a gap.
  CHECK(harm_of(Mistake::unsynced_notes, {.power_losses = 1, .pace = Pace::slow_reads}) ==
        needless_gap);
  CHECK(harm_of(Mistake::remembered_notes, {.has_replacement = true}) == wrong_mirror);
}

TEST_CASE("each rule for reads is needed") {
  CHECK(harm_of(Mistake::read_without_own_copy, {}) == early_round);
  CHECK(harm_of(Mistake::read_without_repair, {.writes = "pd", .pace = Pace::slow_reads}) ==
        wrong_order);
  CHECK(harm_of(Mistake::repair_of_old_owners,
                {.writes = "p", .has_early_writes = true, .has_replacement = true}) == wrong_order);
  const feed::Scope slow{.writes = "pd", .pace = Pace::slow_answers};
  CHECK(harm_of(Mistake::overlapping_reads, slow) == wrong_order);
  CHECK(harm_of(Mistake::joined_reads, slow) == early_round);
}

TEST_CASE("each rule for the start and the cursor is needed") {
  const feed::Scope early{.writes = "p", .has_early_writes = true, .pace = Pace::slow_answers};
  CHECK(harm_of(Mistake::scan_before_start, early) == wrong_mirror);
  CHECK(harm_of(Mistake::scan_beside_notes, early) == wrong_order);
  CHECK(harm_of(Mistake::trusted_latecomer, {.has_latecomer = true}) == early_round);
  CHECK(harm_of(Mistake::early_cursor, {.crashes = 1, .pace = Pace::slow_reads}) == wrong_mirror);
  CHECK(harm_of(Mistake::kept_pass, {.crashes = 1}) == wrong_mirror);
}

TEST_CASE("each rule for lost notes is needed") {
  CHECK(harm_of(Mistake::unnoticed_losses, {.trims = 1}) == early_round);
  CHECK(harm_of(Mistake::missing_for_ever, {.writes = "p", .wipes = 2}) == needless_gap);
  CHECK(harm_of(Mistake::trusted_refill, {.writes = "p", .wipes = 2}) == wrong_mirror);
  CHECK(harm_of(Mistake::no_scars, {.trims = 3}) == wrong_mirror);
  CHECK(harm_of(Mistake::kept_records, {.trims = 3}) == wrong_mirror);
}

TEST_CASE("a round may end without a write that was under way at the reader's start") {
  CHECK(harm_of(Mistake::none, {.has_early_writes = true, .owes_every_write = true}) ==
        early_round);
}

TEST_CASE("a write that a minority holds through a change of owners can be missed") {
  feed::Scope scope{.has_early_writes = true, .trims = 1, .has_replacement = true};
  CHECK(harm_of(Mistake::none, scope) == wrong_mirror);
  // Nothing else goes wrong in this scope, unless the reader forgets the nodes that have left.
  scope.asks_new_owners = true;
  CHECK(feed_violation_in(scope) == "");
  CHECK(harm_of(Mistake::uncounted_departures, scope) == wrong_mirror);
}
