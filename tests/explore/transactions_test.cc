#include <doctest/doctest.h>

#include <string>

#include "tests/explore/explorer.h"
#include "tests/explore/transactions/world.h"
#include "tests/explore/walker.h"
#include "tests/scale.h"

using namespace coterie::explore;
using namespace coterie::explore::transactions;

namespace {

void explore_transactions(const Scope& scope) {
  const Explored explored = Explorer(transactions::World(scope)).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  CHECK(explored.violation == "");
}

}  // namespace

TEST_CASE("a transaction is whole or absent beside a plain write and a plain read") {
  explore_transactions({.plans = {{'A', "AB"}, {'B', "B"}, {'B', "b", 0}}});
}

TEST_CASE("a lock that was settled at a second coordinator ends the first one's attempt") {
  explore_transactions({.plans = {{'A', "AB"}, {'B', "b"}},
                        .faults = failover,
                        .misfortune = 1,
                        .locks = 1,
                        .retries = false});
}

TEST_CASE("late and repeated RPCs apply no write twice, and lose none") {
  explore_transactions({.plans = {{'A', "AB"}, {'B', "B"}},
                        .faults = late_rpc | duplicate,
                        .misfortune = 2,
                        .pauses = 0});
}

TEST_CASE("a commit with an unknown outcome is settled before its locks go") {
  explore_transactions({.plans = {{'A', "AB"}},
                        .faults = lost_round | deadline | stale_copy,
                        .misfortune = 3,
                        .pauses = 0});
}

TEST_CASE("a retry at a second coordinator is executed once") {
  explore_transactions({.plans = {{'A', "AB"}}, .faults = failover, .misfortune = 1, .locks = 2});
}

TEST_CASE("a purge forgets no lock and no bar") {
  explore_transactions({.plans = {{'A', "B"}, {'B', "b"}},
                        .faults = purge | failover,
                        .misfortune = 3,
                        .locks = 1,
                        .retries = false});
}

TEST_CASE("two crossing transactions do not both miss the other's write") {
  explore_transactions({.plans = {{'A', "Ab"}, {'B', "Ba"}}, .locks = 3});
}

TEST_CASE("a transaction that only reads sees one moment") {
  explore_transactions({.plans = {{'A', "ab"}, {'B', "AB"}, {'B', "B"}}, .pauses = 0});
}

TEST_CASE("a large change is whole or absent, also if its locks are settled") {
  explore_transactions({.plans = {{'A', "AB", -1, true}, {'B', "B"}}, .locks = 4});
}

TEST_CASE("a large change survives late RPCs and the death of its node") {
  explore_transactions({.plans = {{'A', "AB", -1, true}},
                        .faults = late_rpc | duplicate | deadline | purge,
                        .misfortune = 2,
                        .pauses = 0});
}

TEST_CASE("a large read sees one moment") {
  explore_transactions({.plans = {{'A', "ab", -1, true}, {'A', "A"}, {'B', "B", 1}}, .pauses = 0});
}

TEST_CASE("large and small transactions with all faults are strictly serializable, and end") {
  const Scope scope{.plans = {{'A', "ABc", -1, true},
                              {'B', "BCa", -1, true},
                              {'C', "CA"},
                              {'A', "abc", -1, true},
                              {'C', "b", 0},
                              {'B', "B"}},
                    .faults = 127,
                    .misfortune = 8,
                    .pauses = 3,
                    .locks = 200};
  CHECK(walk(transactions::World(scope), coterie::test::is_small() ? 50 : 1000, 1, 2000) == "");
}

// This world has too many states to visit all of them.
TEST_CASE("many transactions with all faults are strictly serializable, and end") {
  const Scope scope{.plans = {{'A', "ABc"},
                              {'B', "BCa"},
                              {'C', "CA"},
                              {'A', "AB"},
                              {'A', "abc"},
                              {'C', "b", 0},
                              {'B', "B"}},
                    .faults = 127,
                    .misfortune = 12,
                    .pauses = 4,
                    .locks = 200};
  CHECK(walk(transactions::World(scope), coterie::test::is_small() ? 100 : 3000, 1, 2000) == "");
}
