#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "storage/merging/elements.h"
#include "tests/explore/explorer.h"
#include "tests/explore/indexes/world.h"

namespace coterie::explore::indexes {
namespace {

std::string violation_of(Scope scope) {
  const Explored explored = Explorer(World(std::move(scope))).run();
  MESSAGE(explored.states << " states, depth " << explored.depth << ", " << explored.seconds
                          << " s");
  return explored.violation;
}

Written document(const std::string& json, rig::Fields fields) {
  return {.name = json, .siblings = {json}, .fields = std::move(fields)};
}

Written map_field(const std::string& name, const std::string& text) {
  const merging::Slot slot{merging::Scope::map, name};
  return {.name = name + "=" + text,
          .siblings = {merging::encode_element(slot, merging::ElementKind::text, text)}};
}

const Written one = document(R"({"a":1,"b":2})", {{"a", {1.0L}}, {"b", {2.0L}}});
const Written two = document(R"({"a":2})", {{"a", {2.0L}}});
const Written one_and_three = document(R"({"a":[3,1]})", {{"a", {1.0L, 3.0L}}});
const Written removal{.name = "a delete"};

const rig::Question up_by_one{.limit = 1};
const rig::Question down_by_one{.limit = 1, .descends = true};
const rig::Question from_two{.from = rig::number_value("2"), .limit = 2};

}  // namespace

TEST_CASE("pages of one or two return each match once and in order") {
  CHECK(violation_of({.values = {one_and_three, two, removal},
                      .questions = {up_by_one, down_by_one, from_two},
                      .writes = 3}) == "");
}

TEST_CASE("each sibling is found") {
  CHECK(violation_of({.values = {one, two, removal},
                      .questions = {down_by_one, from_two},
                      .keys = 1,
                      .writes = 3,
                      .has_concurrency = true}) == "");
}

TEST_CASE("a text that lost against a concurrent one is found when that one is removed") {
  CHECK(violation_of({.resolver = Resolver::merge,
                      .values = {map_field("a", "w"), map_field("a", "x"), removal},
                      .questions = {rig::Question{.equal = {rig::text_value("w")}}, up_by_one},
                      .keys = 1,
                      .writes = 3,
                      .has_concurrency = true}) == "");
}

TEST_CASE("a map is found by two fields that no copy has together") {
  const rig::Question both{.equal = {rig::text_value("w"), rig::text_value("x")}};
  CHECK(violation_of({.resolver = Resolver::merge,
                      .fields = {"a", "b"},
                      .values = {map_field("a", "w"), map_field("b", "x"), map_field("b", "y")},
                      .questions = {both, down_by_one},
                      .keys = 1,
                      .writes = 3,
                      .has_concurrency = true}) == "");
}

TEST_CASE("builds beside writes, restarts and losses leave no hole") {
  CHECK(violation_of({.values = {one, two}, .questions = {up_by_one}, .builders = 2}) == "");
}

TEST_CASE("a scrub beside writes keeps the entries that are needed") {
  CHECK(violation_of(
            {.values = {one, two}, .questions = {up_by_one}, .builders = 1, .has_scrubs = true}) ==
        "");
}

TEST_CASE("a new index does not use the entries of a dropped one") {
  CHECK(violation_of({.values = {one},
                      .questions = {from_two},
                      .keys = 1,
                      .writes = 1,
                      .builders = 2,
                      .has_drop = true}) == "");
}

TEST_CASE("a change of owners hides no record, whatever the coordinator knows") {
  CHECK(violation_of({.values = {one, two}, .questions = {up_by_one}, .has_handover = true}) == "");
}

}  // namespace coterie::explore::indexes
