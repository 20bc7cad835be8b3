#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tests/explore/explorer.h"
#include "tests/explore/registers/world.h"
#include "tests/explore/walker.h"
#include "tests/scale.h"

using namespace coterie::explore;

namespace {

void explore_all(const std::string& name, const registers::Scope& scope) {
  const Explored explored = Explorer(registers::World(scope)).run();
  MESSAGE(name << ": " << explored.states << " states, depth " << explored.depth << ", "
               << explored.seconds << " s");
  CHECK(explored.violation == "");
}

void walk_through(const registers::Scope& scope) {
  const std::size_t walks = coterie::test::is_small() ? 500 : 5000;
  CHECK(walk(registers::World(scope), walks, 1) == "");
}

}  // namespace

TEST_CASE("every order of two coordinators' votes keeps all acknowledged changes") {
  explore_all(
      "two changes, then a read",
      {.plans = {{0, 'a'}, {1, 'b'}, {.coordinator = 0, .letter = '?', .after = 1}}, .rounds = 1});
}

TEST_CASE("a repair of a copy meanwhile chooses nothing else") {
  explore_all("two changes and a read",
              {.plans = {{0, 'a'}, {1, 'b'}, {.coordinator = 1, .letter = '?', .after = 0}},
               .rounds = 1,
               .copies = 1});
}

TEST_CASE("a retry at another coordinator is executed once") {
  explore_all("an append",
              {.plans = {{0, 'a'}, {.coordinator = 1, .letter = 'a', .retries = 0}}, .rounds = 1});
}

TEST_CASE("changes that are under way during a purge are not lost") {
  // Sanitizers make this ten times slower and find nothing more here.
  if (coterie::test::is_small()) return;
  explore_all(
      "two changes",
      {.plans = {{0, 'b'}, {1, 'c'}}, .rounds = 1, .has_purge = true, .begins_removed = true});
}

TEST_CASE("a coordinator skips the promises only after a change that was chosen") {
  if (coterie::test::is_small()) return;
  explore_all("two changes, and a rival between them",
              {.plans = {{0, 'a'}, {1, 'b'}, {.coordinator = 0, .letter = 'c', .after = 1}},
               .rounds = 1,
               .extra_rounds = 2,
               .begins_leased = true});
}

TEST_CASE("a coordinator skips the promises only after a change that its own copy holds") {
  explore_all("two changes, then a read", {.plans = {{0, 'a'},
                                                     {.coordinator = 0, .letter = 'b', .after = 0},
                                                     {.coordinator = 1, .letter = '?', .after = 1}},
                                           .copies = 1,
                                           .begins_leased = true});
}

TEST_CASE("a coordinator that has restarted uses no ballot again") {
  if (coterie::test::is_small()) return;
  explore_all("two changes, then a read",
              {.plans = {{0, 'a'}, {0, 'b'}, {.coordinator = 1, .letter = '?', .after = 1}},
               .rounds = 1,
               .extra_rounds = 1,
               .has_restart = true,
               .begins_leased = true});
}

TEST_CASE("a change is kept although an owner votes, loses its disk and is refilled in one round") {
  if (coterie::test::is_small()) return;
  registers::Scope scope{.plans = {{0, 'a'}, {.coordinator = 0, .letter = '?', .after = 0}},
                         .has_change = true,
                         .has_loss = true,
                         .begins_leased = true};
  explore_all("a change, then a read", scope);
  scope.skips_catch_up = true;
  CHECK(Explorer(registers::World(scope)).run().violation.contains("lacks an acknowledged change"));
}

// These worlds have too many states to visit all of them.

TEST_CASE("changes without promises meet restarts, time-outs, purges and new owners") {
  for (const bool replaces : {false, true}) {
    walk_through({.plans = {{0, 'a'},
                            {0, 'b'},
                            {1, 'c'},
                            {.coordinator = 0, .letter = 'd', .after = 1},
                            {.coordinator = 1, .letter = '?', .after = 3}},
                  .rounds = 8,
                  .copies = 2,
                  .has_purge = !replaces,
                  .has_change = replaces,
                  .replaces = replaces,
                  .has_restart = true,
                  .has_time_outs = true,
                  .begins_leased = true});
  }
}

TEST_CASE("ballots with a lead, and rounds that give way to them, keep one order") {
  walk_through({.plans = {{0, 'a'},
                          {1, 'b'},
                          {.coordinator = 1, .letter = '?', .after = 0},
                          {.coordinator = 0, .letter = 'c', .after = 2},
                          {.coordinator = 1, .letter = '?', .after = 3}},
                .rounds = 10,
                .copies = 1,
                .has_time_outs = true,
                .has_leads = true,
                .begins_leased = true});
}

TEST_CASE("an owner is replaced, and no answer goes back") {
  walk_through({.plans = {{0, 'a'},
                          {1, 'b'},
                          {.coordinator = 1, .letter = '?', .after = 0},
                          {.coordinator = 0, .letter = '?', .after = 2}},
                .rounds = 6,
                .copies = 1,
                .has_change = true,
                .replaces = true});
}

TEST_CASE("records in pages are kept while coordinators compete and an owner is replaced") {
  for (const bool replaces : {false, true}) {
    walk_through({.plans = {{0, 'a'},
                            {1, 'b'},
                            {.coordinator = 0, .letter = 'c', .after = 0},
                            {.coordinator = 1, .letter = 'd', .after = 2},
                            {.coordinator = 0, .letter = '?', .after = 3}},
                  .rounds = 10,
                  .has_change = replaces,
                  .replaces = replaces,
                  .has_pages = true});
  }
}

TEST_CASE("an owner forgets its votes, and no answer goes back") {
  walk_through({.plans = {{0, 'a'},
                          {0, 'b'},
                          {.coordinator = 0, .letter = '?', .after = 0},
                          {.coordinator = 0, .letter = '?', .after = 2}},
                .rounds = 6,
                .has_change = true,
                .has_loss = true});
}

TEST_CASE("a purge forgets a removed record, and nothing else") {
  walk_through({.plans = {{0, 'a'},
                          {.coordinator = 0, .letter = '-', .after = 0},
                          {.coordinator = 1, .letter = 'b', .after = 1},
                          {.coordinator = 0, .letter = '?', .after = 2}},
                .rounds = 6,
                .has_purge = true});
}

TEST_CASE("a change that was answered as failed does not happen later") {
  walk_through({.plans = {{1, 'b'},
                          {0, 'A'},
                          {.coordinator = 1, .letter = 'A', .after = 0, .retries = 1},
                          {.coordinator = 1, .letter = '-', .after = 2},
                          {.coordinator = 1, .letter = '?', .after = 3},
                          {.coordinator = 0, .letter = '?', .after = 4}},
                .rounds = 6});
}

TEST_CASE("a late copy of a change whose client has gone on is not executed") {
  walk_through({.plans = {{0, 'a'},
                          {.coordinator = 1, .letter = 'a', .retries = 0},
                          {.coordinator = 1, .letter = 'b', .after = 1, .next_of = 0}},
                .rounds = 6});
}

TEST_CASE("every order of a wide scope keeps the rules") {
  if (coterie::test::scale() != "long") return;
  explore_all("two changes, then a read, with a second round each",
              {.plans = {{0, 'a'}, {1, 'b'}, {.coordinator = 0, .letter = '?', .after = 1}}});
  explore_all("a condition, and its retry",
              {.plans = {{0, 'A'}, {1, 'b'}, {.coordinator = 1, .letter = 'A', .retries = 0}}});
}

TEST_CASE("every order of a resize keeps an acknowledged change") {
  if (coterie::test::is_small()) return;
  const std::vector<registers::Plan> plans = {{0, 'a'},
                                              {.coordinator = 1, .letter = '?', .after = 0}};
  explore_all("1 to 3", {.plans = plans, .rounds = 1, .from = 0b001, .to = 0b111});
  explore_all("3 to 1", {.plans = plans, .rounds = 1, .from = 0b111, .to = 0b010});
}

TEST_CASE("coordinators compete during a resize, and no answer goes back") {
  registers::Scope scope{.plans = {{0, 'a'},
                                   {.coordinator = 0, .letter = 'b', .after = 0},
                                   {.coordinator = 1, .letter = 'c', .after = 0},
                                   {.coordinator = 1, .letter = '?', .after = 2}},
                         .rounds = 6};
  for (const auto& [from, to] : {std::pair(0b111U, 0b011U), {0b011U, 0b111U}, {0b001U, 0b111U}}) {
    scope.from = from;
    scope.to = to;
    walk_through(scope);
  }
}

TEST_CASE("a resize loses a chosen register if its streams leave out what a promise forbids") {
  const auto outcome = [](bool skips_outbid) {
    const registers::Scope scope{.plans = {{0, 'a'}, {0, 'b'}, {1, 'c'}},
                                 .rounds = 3,
                                 .from = 0b001,
                                 .to = 0b111,
                                 .skips_outbid = skips_outbid};
    registers::World world(scope);
    // 'a' is chosen at the only owner. During the resize, that owner alone accepts 'b'. The new
    // owners then promise a higher ballot. Random walks rarely get here by themselves.
    for (const char* step :
         {"for a", "0 begins", "0 gets prepare", "0 gets accept", "next configuration",
          "owner 0 hears", "for b", "0 begins", "0 gets prepare", "1 gets prepare", "0 gets accept",
          "for c", "1 begins", "1 gets prepare", "2 gets prepare", "2 gets prepare"}) {
      const auto actions = world.actions();
      const auto next = std::ranges::find_if(
          actions, [step](const auto& action) { return action.what.contains(step); });
      REQUIRE_MESSAGE(next != actions.end(), std::string(step));
      world.perform(*next);
    }
    return walk(world, 2000, 1);
  };
  CHECK(outcome(false) == "");
  CHECK(outcome(true) != "");
}
