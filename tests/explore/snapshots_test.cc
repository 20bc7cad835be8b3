#include <doctest/doctest.h>

#include "tests/explore/explorer.h"
#include "tests/explore/snapshots/world.h"

namespace coterie::explore::snapshots {
namespace {

using transactions::Scope;

std::string violation_in(auto world) {
  const Explored explored = Explorer(std::move(world)).run();
  MESSAGE(explored.states << " states, " << explored.seconds << " s");
  return explored.violation;
}

}  // namespace

TEST_CASE("a snapshot has whole transactions in every state of their faults") {
  using namespace transactions;
  const std::vector<Scope> scopes = {
      {.plans = {{'A', "AB"}, {'B', "B"}},
       .faults = late_rpc | duplicate,
       .misfortune = 2,
       .pauses = 0},
      {.plans = {{'B', "ABC"}}, .faults = lost_round | deadline, .misfortune = 1, .pauses = 0},
      {.plans = {{'A', "AB"}, {'B', "BA"}}, .locks = 3},
      {.plans = {{'A', "AB", -1, true}},
       .faults = deadline,
       .misfortune = 1,
       .pauses = 0,
       .large_page_bytes = 1000},
      {.plans = {{'A', "AB"}}, .faults = failover | purge, .misfortune = 1, .locks = 2}};
  for (const Scope& scope : scopes) CHECK(violation_in(Transactions(scope)) == "");
}

TEST_CASE("a snapshot has whole transactions, whenever its owners pause and fail") {
  // The home is read after one lock and before the other.
  const Script script({.plans = {{'B', "ABC"}}, .pauses = 0});
  REQUIRE(script.rounds.size() >= 6);
  CHECK(violation_in(Owners(script, {})) == "");
}

TEST_CASE("a snapshot needs both rules of the pause") {
  const Script script({.plans = {{'A', "AB"}}, .pauses = 0});
  CHECK(violation_in(Owners(script, {.holds_replies = false})) != "");
  CHECK(violation_in(Owners(script, {.drops_lapsed_state = false})) != "");
}

}  // namespace coterie::explore::snapshots
