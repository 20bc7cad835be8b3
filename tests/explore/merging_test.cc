#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/explore/explorer.h"
#include "tests/explore/merging/world.h"
#include "tests/scale.h"

using namespace coterie::explore::merge;
using coterie::wire::Purging;
using coterie::wire::ValueType;

namespace {

using Actions = std::vector<Action>;

void explore_all(const std::string& name, const Scope& scope) {
  Shown shown;
  const auto explored = coterie::explore::Explorer(World(scope, shown)).run();
  MESSAGE(name << ": " << explored.states << " states, depth " << explored.depth << ", "
               << explored.seconds << " s");
  CHECK(explored.violation == "");
}

Actions then(Actions first, const Actions& further) {
  first.insert(first.end(), further.begin(), further.end());
  return first;
}

constexpr std::uint8_t all_older = 0b1111;

/// Another owner removes what `adder` has added, because an actor needs no cancel for its own
/// chain.
Actions cancelled(std::uint8_t adder, std::uint8_t name = 0) {
  const std::uint8_t remover = adder == 1 ? 2 : 0;
  return {{Act::add, adder, name},
          {Act::send, adder, remover},
          {name == 0 ? Act::remove_key : Act::remove, remover, name},
          {Act::send, remover, adder}};
}

/// All owners have a counter with a cancelled chain of owner 1, and a live chain of `adder`. So a
/// purge will seal it.
Actions untidy(std::uint8_t adder, std::uint8_t name = 0) {
  return then(cancelled(1, name), {{Act::add, adder, name}, {Act::spread}});
}

/// Runs the first steps of a purge round at all owners.
Actions steps(int count) {
  Actions out = {{Act::begin_round, 0}, {Act::answer, 1}, {Act::answer, 2}};
  for (; count > 1; --count)
    out = then(out, {{Act::answer, 0}, {Act::answer, 1}, {Act::answer, 2}});
  return out;
}

Actions sealed() {
  return then(untidy(0), {{Act::whole_round}});
}

/// Chooses an action. Each kind has its weight, however many actions of that kind are possible.
Action draw(const Actions& actions, const std::array<std::uint64_t, acts>& weights,
            coterie::Random& random) {
  std::array<Actions, acts> kinds;
  for (const Action& action : actions)
    kinds[static_cast<std::size_t>(action.act)].push_back(action);
  std::vector<std::size_t> lots;
  for (std::size_t i = 0; i < acts; ++i) {
    if (!kinds[i].empty()) lots.insert(lots.end(), weights[i], i);
  }
  const Actions& kind = kinds[lots[random.below(lots.size())]];
  return kind[random.below(kind.size())];
}

/// Each walk draws its own weights. With equal weights, hardly any purge would reach its end.
void take_walks(Scope scope) {
  scope.budget = {.operations = 16,
                  .reads = 6,
                  .sends = 60,
                  .posts = 6,
                  .restarts = 8,
                  .rounds = 40,
                  .timeouts = 6,
                  .waits = 5,
                  .rests = 1};
  scope.names = "xy";
  scope.rounds_at_once = 3;
  scope.has_shortcuts = true;
  const std::string scale = coterie::test::scale();
  const std::uint64_t walks = scale == "small" ? 100 : scale == "long" ? 20'000 : 600;
  std::size_t purges = 0;
  for (std::uint64_t seed = 1; seed <= walks; ++seed) {
    coterie::Random random(seed);
    std::array<std::uint64_t, acts> weights{};
    for (std::uint64_t& weight : weights) weight = std::uint64_t{1} << random.below(4);
    weights[static_cast<std::size_t>(Act::answer)] *= 16;
    weights[static_cast<std::size_t>(Act::spread)] *= 2;
    weights[static_cast<std::size_t>(Act::rest)] = 1;
    scope.has_fallback = seed % 3 == 0;
    scope.older = seed % 2 == 0 ? 0 : static_cast<std::uint8_t>(seed / 2 & all_older);
    Shown shown;
    World world(scope, shown);
    Actions taken;
    for (Actions open = world.actions(); !open.empty(); open = world.actions()) {
      taken.push_back(draw(open, weights, random));
      world.perform(taken.back());
      std::string wrong = world.violation();
      if (wrong.empty()) continue;
      for (const Action& action : taken) wrong.append("\n  ").append(describe(action));
      FAIL("seed " << seed << ": " << wrong);
    }
    purges += world.purges(scope.type == ValueType::set ? Purging::expire : Purging::fold);
  }
  MESSAGE(walks << " walks, " << purges << " folds or expiries");
  CHECK(purges >= walks / 4);
}

}  // namespace

TEST_CASE("additions count once, and deleted ones stay deleted") {
  explore_all("3 operations, 1 late message, 1 restart",
              {.budget = {.operations = 3, .sends = 2, .posts = 1, .restarts = 1}, .faulty = 1});
  explore_all("texts as the base of a counter",
              {.operations = {Act::add, Act::set, Act::remove_key},
               .budget = {.operations = 4, .sends = 2}});
}

TEST_CASE("an actor ends its own chains without a cancel") {
  const Actions late_cancel = {{Act::add, 0}, {Act::spread}, {Act::remove_key, 1}, {Act::add, 0}};
  for (const std::uint8_t older : {std::uint8_t{0}, std::uint8_t{0b110}}) {
    explore_all("a late cancel, 3 operations",
                {.before = late_cancel, .budget = {.operations = 3, .sends = 2}, .older = older});
  }
}

TEST_CASE("an add to a set wins over a concurrent remove") {
  explore_all("4 operations, 1 with a context",
              {.type = ValueType::set,
               .operations = {Act::set, Act::remove, Act::remove_seen},
               .budget = {.operations = 4, .reads = 1, .sends = 1}});
}

TEST_CASE("a removal with a context takes no addition that its read has not seen") {
  const std::vector operations = {Act::add, Act::remove_seen};
  explore_all("a counter in a map", {.type = ValueType::map,
                                     .operations = operations,
                                     .budget = {.operations = 4, .reads = 1, .sends = 1}});
  // The read sees the chain of owner 0, and not that of owner 2. A seal then closes both.
  const Actions read = then(untidy(0), {{Act::read, 0}, {Act::add, 2}, {Act::spread}});
  explore_all("a fold beside 1 operation", {.before = then(read, {{Act::whole_round}}),
                                            .operations = operations,
                                            .budget = {.operations = 1, .sends = 1, .rounds = 1}});
}

TEST_CASE("a write keeps its expiry beside a concurrent delete") {
  explore_all("a counter", {.operations = {Act::add, Act::remove_key},
                            .budget = {.operations = 3, .sends = 1},
                            .always_expires = true});
  explore_all("a set", {.type = ValueType::set,
                        .before = {{Act::set, 0, 'x'}, {Act::expire, 0}, {Act::spread}},
                        .operations = {Act::set, Act::remove, Act::expire, Act::persist},
                        .budget = {.operations = 3, .waits = 1}});
}

TEST_CASE("a seal and a fold change no value") {
  explore_all("a seal and a fold beside 1 operation",
              {.before = untidy(0), .budget = {.operations = 1, .sends = 2, .rounds = 2}});
  explore_all("a fold beside 2 operations",
              {.before = sealed(), .budget = {.operations = 2, .sends = 1, .rounds = 1}});
}

TEST_CASE("a chain goes on after a delete that a fold has missed") {
  for (const std::uint8_t older : {all_older, std::uint8_t{0}}) {
    explore_all("the last step of a fold, and 3 operations",
                {.before = then(sealed(), steps(3)),
                 .budget = {.operations = 3, .sends = 1},
                 .older = older});
  }
}

TEST_CASE("a deleted counter is erased in steps") {
  for (const std::uint8_t older : {all_older, std::uint8_t{0}}) {
    explore_all("a purge beside 2 operations",
                {.before = {{Act::add, 0}, {Act::send, 0, 1}, {Act::remove_key, 1}, {Act::spread}},
                 .operations = {Act::add},
                 .budget = {.operations = 2, .rounds = 3, .timeouts = 1},
                 .older = older});
  }
}

TEST_CASE("an addition that its owner has sent and lost never counts twice") {
  const Actions lost = {{Act::stall, 0}, {Act::add, 0}, {Act::post, 0}, {Act::restart, 0}};
  explore_all("a seal and a fold, and 1 more late message and restart",
              {.before = then(then(untidy(0), steps(2)), lost),
               .budget = {.posts = 1, .restarts = 1, .rounds = 1},
               .faulty = 1});
}

TEST_CASE("a fold waits for the hints of a fallback") {
  explore_all("a seal and a fold beside 1 operation",
              {.before = then(cancelled(1), {{Act::spread},
                                             {Act::add, fallback},
                                             {Act::send, fallback, 0},
                                             {Act::send, 0, 1},
                                             {Act::send, 0, 2}}),
               .operations = {Act::add},
               .budget = {.operations = 1, .sends = 1, .rounds = 2},
               .has_fallback = true});
}

TEST_CASE("rounds that overtake each other lose no counter of a map") {
  const Actions other_field = then(then({{Act::whole_round}}, cancelled(2, 'y')), {{Act::spread}});
  explore_all("4 rounds, 2 at once", {.type = ValueType::map,
                                      .before = then(untidy(0, 'x'), other_field),
                                      .budget = {.rounds = 4},
                                      .rounds_at_once = 2});
}

TEST_CASE("a seal that comes after a later fold and a trim blocks no purge") {
  Actions before = then({{Act::add, 1, 'y'}, {Act::remove, 1, 'y'}, {Act::spread}}, steps(2));
  for (int i = 0; i < 4; ++i) {
    before = then(before, {{Act::add, 2, 'x'}, {Act::remove, 2, 'x'}, {Act::restart, 2}});
  }
  before = then(before, {{Act::add, 1, 'y'}, {Act::add, 0, 'x'}, {Act::spread}});
  before.insert(before.end(), 3, {Act::whole_round});
  explore_all("the seal's messages, and 1 operation", {.type = ValueType::map,
                                                       .before = before,
                                                       .operations = {Act::remove},
                                                       .names = "xy",
                                                       .budget = {.operations = 1, .rests = 1},
                                                       .older = all_older});
}

TEST_CASE("an expiry ends only what was written before it") {
  const std::vector operations = {Act::add, Act::expire, Act::persist};
  explore_all("a counter", {.before = {{Act::add, 0}, {Act::spread}},
                            .operations = operations,
                            .budget = {.operations = 3, .sends = 1, .waits = 1}});
  explore_all("a purge of the expired key",
              {.before = {{Act::add, 0}, {Act::expire, 0}, {Act::spread}},
               .operations = operations,
               .budget = {.operations = 1, .rounds = 4, .waits = 2}});
  explore_all("a fold of a counter that outlives its expiry",
              {.before = then(untidy(0), {{Act::expire, 2}}),
               .operations = {Act::add},
               .budget = {.operations = 1, .sends = 1, .rounds = 2, .waits = 1},
               .has_shortcuts = true});
}

TEST_CASE("a repeated write replaces its earlier attempts") {
  explore_all("3 attempts, and an expiry by default", {.type = ValueType::text,
                                                       .operations = {Act::set, Act::repeat},
                                                       .budget = {.operations = 3, .sends = 2},
                                                       .always_expires = true});
  explore_all("attempts and deletes", {.type = ValueType::text,
                                       .operations = {Act::set, Act::repeat, Act::remove_key},
                                       .budget = {.operations = 4, .sends = 1}});
}

TEST_CASE("wider scopes of seals and folds") {
  if (coterie::test::is_small()) return;
  explore_all("a seal and a fold beside 2 operations",
              {.before = untidy(0), .budget = {.operations = 2, .sends = 1, .rounds = 2}});
  explore_all("a seal and a fold, 1 operation, 1 late message and 1 restart",
              {.before = untidy(0),
               .budget = {.operations = 1, .posts = 1, .restarts = 1, .rounds = 2},
               .faulty = 1});
  explore_all("2 folds at once, 1 operation, 1 question given up",
              {.before = sealed(),
               .budget = {.operations = 1, .rounds = 2, .timeouts = 1},
               .rounds_at_once = 2});
}

TEST_CASE("random walks with a counter") {
  take_walks({.operations = {Act::add, Act::remove_key, Act::expire, Act::persist}});
  take_walks({.operations = {Act::add, Act::set, Act::remove_key, Act::remove_seen, Act::expire}});
}

TEST_CASE("random walks with a set") {
  take_walks({.type = ValueType::set,
              .operations = {Act::set, Act::remove, Act::remove_key, Act::remove_seen, Act::expire,
                             Act::persist}});
}

TEST_CASE("random walks with a map") {
  take_walks({.type = ValueType::map, .operations = {Act::add, Act::remove}});
  take_walks({.type = ValueType::map,
              .operations = {Act::add, Act::set, Act::remove, Act::remove_key, Act::expire}});
  take_walks(
      {.type = ValueType::map, .operations = {Act::add, Act::set, Act::remove, Act::remove_seen}});
}
