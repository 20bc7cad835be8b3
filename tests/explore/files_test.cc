#include <doctest/doctest.h>

#include <string>

#include "tests/explore/explorer.h"
#include "tests/explore/files/world.h"

using namespace coterie::explore;

namespace {

std::string violation_in(const files::Scope& scope) {
  const Explored explored = Explorer(files::World(scope)).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

}  // namespace

TEST_CASE("two collectors, a sweep and a backup leave one upload whole or erase it") {
  CHECK(violation_in({.uploads = 1, .collectors = 2, .has_sweep = true, .has_backup = true}) == "");
}

TEST_CASE("an object and a part of the same name keep their blocks, and leave no others") {
  CHECK(violation_in({.has_part = true, .has_sweep = true}) == "");
}

TEST_CASE("a backup beside two uploads of one name has the blocks of its index") {
  CHECK(violation_in({.has_backup = true}) == "");
}

TEST_CASE("versions keep their blocks, however they are enabled, suspended and deleted") {
  CHECK(violation_in({.versions = files::Versions::switched}) == "");
}

TEST_CASE("nothing removes a locked version or its block") {
  CHECK(violation_in({.has_sweep = true, .versions = files::Versions::locked}) == "");
}

TEST_CASE("a collector that reads the hold before the garbage breaks a backup") {
  CHECK(violation_in({.uploads = 1, .has_backup = true, .reads_hold_first = true})
            .starts_with("a backup has succeeded, but lacks a block"));
}

TEST_CASE("a sweep that asks the index before it reads the blocks breaks an object") {
  CHECK(violation_in({.uploads = 1, .has_sweep = true, .asks_index_first = true})
            .starts_with("an object or part lacks its block"));
}
