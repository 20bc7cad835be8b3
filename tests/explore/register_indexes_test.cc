#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "tests/explore/explorer.h"
#include "tests/explore/register_indexes/world.h"

namespace coterie::explore::register_indexes {
namespace {

using enum Proposal;

std::string violation_of(Scope scope) {
  const Explored explored = Explorer(World(std::move(scope))).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

}  // namespace

TEST_CASE("overwrites that are never chosen hide nothing") {
  CHECK(violation_of(
            {.kinds = {again, put_other}, .proposals = 4, .reads = 1, .starts_with_match = true}) ==
        "");
}

TEST_CASE("an eraser keeps the entry of a value that returns") {
  CHECK(violation_of({.kinds = {put_match, put_other},
                      .proposals = 3,
                      .reads = 1,
                      .starts_with_match = true}) == "");
}

TEST_CASE("an eraser keeps the entry of a value that is chosen after its read") {
  CHECK(violation_of({.kinds = {again, put_match, put_other}, .proposals = 3, .reads = 2}) == "");
}

TEST_CASE("a committed transaction is found while its register is locked, and afterwards") {
  CHECK(violation_of({.kinds = {put_other, lock, unlock}, .proposals = 4, .reads = 1}) == "");
}

TEST_CASE("a restart keeps the mark of a lock") {
  CHECK(violation_of({.kinds = {again, lock, unlock}, .proposals = 3, .reads = 1, .restarts = 1}) ==
        "");
}

TEST_CASE("a record is found while it moves between held and stored pages") {
  CHECK(violation_of({.kinds = {put_match, move, release}, .proposals = 3, .has_pages = true}) ==
        "");
  CHECK(violation_of({.kinds = {put_other, move},
                      .proposals = 1,
                      .reads = 1,
                      .has_pages = true,
                      .starts_with_match = true}) == "");
}

TEST_CASE("a build finds each value, unless it meets an undecided one") {
  Scope scope{.kinds = {again, put_other}, .proposals = 2, .builds = 2, .starts_with_match = true};
  CHECK(violation_of(scope) == "");
  CHECK(violation_of({.kinds = {put_other, lock, unlock}, .proposals = 3, .builds = 1}) == "");
  scope.has_exception = false;
  CHECK(violation_of(scope).starts_with("the query misses"));
}

TEST_CASE("a build of pages finds a record that moves") {
  CHECK(violation_of({.kinds = {put_other, move},
                      .proposals = 1,
                      .builds = 1,
                      .has_pages = true,
                      .starts_with_match = true}) == "");
  CHECK(
      violation_of(
          {.kinds = {put_match, move, release}, .proposals = 2, .builds = 1, .has_pages = true}) ==
      "");
}

}  // namespace coterie::explore::register_indexes
