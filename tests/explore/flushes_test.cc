#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/explore/explorer.h"
#include "tests/explore/flushes/attempts.h"
#include "tests/explore/flushes/rounds.h"

using namespace coterie::explore;
using namespace coterie::explore::flushes;

namespace {

template <class World, class Scope>
std::string violation_in(const Scope& scope) {
  const Explored explored = Explorer(World(scope)).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

std::string in_rounds(const Rounds::Scope& scope) {
  return violation_in<Rounds>(scope);
}

std::string in_attempts(const std::vector<std::string>& calls) {
  return violation_in<Attempts>(calls);
}

}  // namespace

TEST_CASE("a late node reads no flushed key") {
  CHECK(in_rounds({.calls = {"a"}, .nodes = {0}}) == "");
}

TEST_CASE("a write at a late node is not answered and then lost") {
  CHECK(in_rounds({.calls = {"A"}, .nodes = {0}, .rounds = 3, .has_copy = true}) == "");
}

TEST_CASE("a write and a read at two nodes agree on the moment of a flush") {
  CHECK(in_rounds({.calls = {"A", "a"}, .nodes = {0, 1}, .rounds = 1}) == "");
}

TEST_CASE("the confirmation of a minority is not enough") {
  CHECK(in_rounds({.calls = {"a"}, .nodes = {0}, .confirmations = 1}) != "");
}

TEST_CASE("a transaction that writes lies wholly before a flush, or wholly after it") {
  CHECK(in_attempts({"AB", "b"}) == "");
}

TEST_CASE("a transaction that only reads sees all keys or none") {
  CHECK(in_attempts({"ab", "B"}) == "");
}
