// Each history with an error has a twin without it.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

#include "base/random.h"
#include "tests/unit/bench/verify/story.h"

namespace coterie::bench::verify {
namespace {

using enum Outcome;

TEST_CASE("verify: a value stays until a write that has seen it replaces it") {
  for (const Workload workload : {Workload::siblings, Workload::sets, Workload::indexes}) {
    const auto two = [workload] { return Story(workload).write(1).write(2); };
    CHECK(two().read({1, 2}).broken() == "");
    CHECK(two().read({2}).broken() == "lost");
    CHECK(two().lasts().read({1}).broken() == "");
    CHECK(two().write(3, {1}).read({2, 3}).broken() == "");
    CHECK(two().write(3, {1}).read({3}).broken() == "lost");
    CHECK(two().write(3, {1}).write(4, {3}).read({2, 4}).broken() == "");
    CHECK(two().remove({1}).read({2}).broken() == "");
    CHECK(two().remove({1}).ends(failed).read({2}).broken() == "lost");
    CHECK(two().remove({1}).ends(declined).read({2}).broken() == "lost");
    CHECK(two().read({2}).remove({1}).broken() == "lost");
    CHECK(two().read({1, 2, 2}).broken() == "twice");
    CHECK(two().read({1, 2, 3}).broken() == "invented");
    CHECK(two().read({1, 2, 3}).write(3).broken() == "invented");
    CHECK(two().read({1, 2, foreign_value}).broken() == "invented");
  }
}

TEST_CASE("verify: a deleted or replaced value stays away") {
  const auto one = [] { return Story(Workload::siblings).write(1); };
  CHECK(one().remove({1}).read({1}).broken() == "resurrected");
  CHECK(one().remove({1}).lasts().read({1}).broken() == "");
  CHECK(one().write(2, {1}).lasts().read({1, 2}).broken() == "resurrected");
  CHECK(one().write(2, {1}).ends(unknown).remove({2}).read({}).broken() == "");
  CHECK(one().write(2, {1}).ends(unknown).remove({2}).read({1}).broken() == "resurrected");
}

TEST_CASE("verify: a write in doubt may take effect at any time, and a refused one never") {
  const auto second = [](Outcome outcome) {
    return Story(Workload::siblings).write(1).write(2, {1}).ends(outcome);
  };
  CHECK(second(unknown).read({1}).read({2}).read({1}).broken() == "");
  CHECK(second(unknown).read({}).broken() == "lost");
  CHECK(second(failed).read({1}).broken() == "");
  CHECK(second(failed).read({2}).broken() == "refused");
  CHECK(Story(Workload::siblings).write(1).remove({1}).ends(unknown).read({1}).read({}).broken() ==
        "");
}

TEST_CASE("verify: a query finds what matches and does not change, and nothing else") {
  const auto tagged = [] {
    return Story(Workload::indexes).then({.action = Action::write, .value = 1, .argument = 7});
  };
  const auto query = [](Value tag, std::vector<Value> keys) {
    return Operation{.action = Action::query, .argument = tag, .values = std::move(keys)};
  };
  CHECK(tagged().then(query(7, {0})).then(query(8, {})).broken() == "");
  CHECK(tagged().then(query(7, {})).broken() == "query");
  CHECK(tagged().then(query(7, {})).ends(failed).broken() == "");
  CHECK(tagged().then(query(7, {0, 0})).broken() == "twice");
  CHECK(tagged().write(2, {1}).then(query(7, {})).broken() == "");
  CHECK(tagged().write(2).lasts().then(query(7, {})).then(query(7, {0, 0})).broken() == "");
  CHECK(tagged().write(2).ends(unknown).then(query(7, {})).broken() == "");
  CHECK(tagged().write(2).ends(failed).then(query(7, {})).broken() == "query");
  CHECK(tagged().then(query(7, {})).remove({1}).broken() == "query");
  const auto result = [](Value tag) {
    return Operation{.action = Action::result, .argument = tag, .values = {1}};
  };
  CHECK(tagged().then(result(7)).broken() == "");
  CHECK(tagged().then(result(8)).broken() == "query");
  CHECK(tagged().remove({1}).then(result(7)).broken() == "resurrected");
}

TEST_CASE("verify: a session reads its own writes, and never backwards") {
  for (const bool is_lww : {false, true}) {
    CAPTURE(is_lww);
    const auto one = [is_lww] {
      return Story({.workload = Workload::sessions, .is_last_write_wins = is_lww}).write(1);
    };
    CHECK(one().read({1}).by(2).read({}).broken() == "");
    CHECK(one().read({}).broken() == "session");
    CHECK(one().ends(unknown).read({1}).read({}).broken() == "");
    CHECK(one().by(2).read({1}).read({}).broken() == "session");
    CHECK(one().write(2, {1}).by(2).read({1}).read({2}).broken() == "");
    CHECK(one().write(2, {1}).by(2).read({2}).read({1}).broken() == "session");
    CHECK(one().write(2, {1}).read({1}).broken() == "session");
    CHECK(one().remove({1}).read({}).broken() == "");
    CHECK(one().remove({1}).read({1}).broken() == "session");
    CHECK(one().remove({1}).write(2).read({}).broken() == "session");
    CHECK(one().remove({1}).by(2).read({1}).read({}).broken() == "");
    CHECK(one().remove({1}).by(2).read({1}).read({}).read({1}).broken() == "session");
    CHECK(one().remove({1}).ends(unknown).by(2).read({1}).read({}).read({1}).broken() == "");
    CHECK(one().read({1, 9}).broken() == "invented");
  }
  const auto rivals = [] {
    return Story({.workload = Workload::sessions, .is_last_write_wins = true})
        .write(1)
        .by(2)
        .write(2);
  };
  CHECK(rivals().read({1}).broken() == "");
  CHECK(rivals().read({1}).read({2}).broken() == "session");
  CHECK(rivals().read({1}).write(3).read({1}).broken() == "session");
  CHECK(Story(Workload::sessions).write(1).remove({1}).ends(declined).read({1}).broken() ==
        "session");
}

TEST_CASE("verify: a put in doubt hides a value only from the reads that show that put") {
  const auto in_doubt = [] {
    return Story(Workload::sessions).write(1).by(2).write(2, {1}).write(3, {2}).ends(unknown);
  };
  CHECK(in_doubt().by(1).read({3}).read({1}).broken() == "");
  CHECK(in_doubt().remove({2}).by(1).read({}).read({1}).broken() == "session");
}

TEST_CASE("verify: a page may leave a record out for a delete that only a minority has") {
  const auto deleted = [] { return Story(Workload::sessions).write(1).by(2).remove({1}); };
  const auto shown_again = [](Story story, Action omission = Action::result) {
    return story.by(1).then({.action = omission}).read({1}).broken();
  };
  CHECK(shown_again(deleted()) == "session");
  CHECK(shown_again(deleted().lasts()) == "");
  CHECK(shown_again(deleted().is_weak()) == "");
  CHECK(shown_again(
            Story(Workload::sessions).write(1).by(2).write(2, {1}).is_weak().remove({2}).lasts()) ==
        "");
  CHECK(shown_again(Story(Workload::sessions)
                        .write(2)
                        .remove({2})
                        .ends(unknown)
                        .write(1)
                        .by(2)
                        .remove({1})) == "session");
  CHECK(shown_again(deleted().lasts(), Action::read) == "session");
  CHECK(shown_again(deleted().is_weak(), Action::read) == "session");
}

TEST_CASE("verify: a range or a query returns only its own keys, and a range each once") {
  const auto listed = [](Action action, std::vector<Value> keys) {
    return Story(Workload::sessions)
        .then({.action = action, .key = 4, .values = std::move(keys)})
        .broken();
  };
  for (const Action action : {Action::range, Action::query}) {
    CHECK(listed(action, {4, 7}) == "");
    CHECK(listed(action, {3}) == "query");
    CHECK(listed(action, {8}) == "query");
  }
  CHECK(listed(Action::range, {5, 6, 5}) == "twice");
}

TEST_CASE("verify: only a later change of the ring excuses the loss of a weak write") {
  const auto broken_after = [](bool is_weak, const Fault& fault) {
    Story story = Story(Workload::sessions).write(1);
    if (is_weak) story.is_weak();
    story.history.faults = {fault};
    return story.read({}).broken();
  };
  CHECK(broken_after(true, {.kind = FaultKind::remove, .start = 25, .end = 99}) == "");
  CHECK(broken_after(false, {.kind = FaultKind::remove, .start = 25, .end = 99}) == "session");
  CHECK(broken_after(true, {.kind = FaultKind::kill, .start = 25, .end = 99}) == "session");
  CHECK(broken_after(true, {.kind = FaultKind::remove, .start = 1, .end = 5}) == "session");
  CHECK(broken_after(true, {.kind = FaultKind::remove, .start = 50, .end = 99}) == "session");
}

TEST_CASE("verify: stale reads are measured, and are violations if the quorums overlap") {
  for (const bool may_be_stale : {false, true}) {
    Story story({.workload = Workload::staleness, .may_be_stale = may_be_stale});
    story.write(1).write(2, {1}).read({2});
    CHECK(story.broken() == "");
    story.read({1}).read({});
    CHECK(story.broken() == (may_be_stale ? "" : "stale"));
    const PartVerdict part = judge(story.history)->parts[0];
    CHECK(part.reads == 3);
    CHECK(part.stale_reads == 2);
    CHECK(part.stale_age.median == 30);
    CHECK(part.stale_age.most == 70);
    CHECK(story.read({2, 5}).broken().starts_with("invented"));
  }
}

TEST_CASE("verify: each acknowledged addition counts once") {
  const auto two = [](Value second_count = 11) {
    return Story(Workload::counters)
        .then({.action = Action::add, .value = 1, .values = {1}})
        .then({.action = Action::add, .value = 10, .values = {second_count}});
  };
  CHECK(two().read({11}).broken() == "");
  CHECK(two(10).broken() == "lost");
  CHECK(two(1).broken() == "lost");
  CHECK(two().read({10}).broken() == "lost");
  CHECK(two().read({21}).broken() == "twice");
  CHECK(two().read({111}).broken() == "invented");
  CHECK(two().read({foreign_value}).broken() == "invented");
  CHECK(two().ends(unknown).read({1}).read({11}).broken() == "");
  CHECK(two().ends(unknown).read({21}).broken() == "twice");
  CHECK(two().ends(failed).read({11}).broken() == "refused");
}

TEST_CASE("verify: snapshots show whole transfers in one order") {
  const Operation first{.action = Action::transfer, .value = 1, .values = {0, 1}};
  const Operation second{.action = Action::transfer, .value = 10, .values = {1, 2}};
  const std::vector<Value> none{0, 0, 0, 0, 0};
  const std::vector<Value> only_first{-1, 1, 0, 0, 0};
  const std::vector<Value> only_second{0, -10, 10, 0, 0};
  const std::vector<Value> both{-1, -9, 10, 0, 0};
  const auto two = [&] { return Story(Workload::bank).then(first).then(second); };
  CHECK(two().read(both).broken() == "");
  CHECK(two().read(only_first).broken() == "lost");
  CHECK(two().read({-1, 1, 10, 0, 0}).broken() == "total");
  CHECK(two().read({-1, -9, 0, 10, 0}).broken() == "total");
  CHECK(two().read({-2, -8, 10, 0, 0}).broken() == "twice");
  CHECK(two().read({-1, -9, 10}).broken() == "invented");
  CHECK(two().ends(failed).read(both).broken() == "refused");
  CHECK(two().ends(unknown).read(only_first).read(both).broken() == "");
  CHECK(two().ends(unknown).read(both).read(only_first).broken() == "order");
  const auto at_once = [&] {
    return Story(Workload::bank).then(first).lasts().then(second).lasts();
  };
  CHECK(at_once().read(none).read(only_second).read(both).broken() == "");
  CHECK(at_once().read(only_first).lasts().read(only_second).broken() == "order");
  // The second transfer has begun after the end of the first, and both run beside the snapshot.
  CHECK(Story(Workload::bank).read(only_first).lasts().then(first).then(second).broken() == "");
  CHECK(Story(Workload::bank).read(only_second).lasts().then(first).then(second).broken() ==
        "lost");
}

TEST_CASE("verify: linearizable keys") {
  const auto one = [] { return Story(Workload::linearizable).read({}).write(1); };
  const auto swap = [](Value from, Value to, std::vector<Value> found = {}) {
    return Operation{
        .action = Action::swap, .value = to, .argument = from, .values = std::move(found)};
  };
  CHECK(one().read({1}).then(swap(1, 2)).read({2}).broken() == "");
  CHECK(one().read({}).broken() == "order");
  CHECK(one().write(2).read({1}).broken() == "order");
  CHECK(one().write(2).ends(unknown).read({1}).read({2}).broken() == "");
  CHECK(one().write(2).ends(unknown).read({2}).read({1}).broken() == "order");
  CHECK(one().write(2).ends(failed).read({2}).broken() == "refused");
  CHECK(one().read({2}).broken() == "invented");
  CHECK(one().then(swap(1, 2)).lasts().then(swap(1, 3)).broken() == "order");
  CHECK(one().then(swap(1, 2)).lasts().then(swap(1, 3, {2})).ends(declined).broken() == "");
  CHECK(one().then(swap(1, 2, {1})).ends(declined).broken() == "order");
}

/// Tries every order of the operations in `left`, which has one bit for each.
bool has_linearization(const History& history, std::uint32_t left, Value current) {
  const auto& all = history.operations;
  const auto is_due = [&](std::size_t i) { return (left >> i & 1) != 0 && !all[i].has_error(); };
  bool is_done = true;
  for (std::size_t i = 0; i < all.size(); ++i) {
    is_done = is_done && !is_due(i);
    const Operation& next = all[i];
    bool fits = (left >> i & 1) != 0 && next.outcome != failed;
    for (std::size_t j = 0; j < all.size(); ++j) fits &= !is_due(j) || all[j].end >= next.start;
    if (!next.may_take_effect()) fits = fits && next.values[0] == current;
    if (next.action == Action::swap) fits &= (next.argument == current) == next.may_take_effect();
    if (fits && has_linearization(history, left & ~(1U << i),
                                  next.may_take_effect() ? next.value : current)) {
      return true;
    }
  }
  return is_done;
}

TEST_CASE("verify: the check of linearizability agrees with a search of all orders") {
  Random random(1);
  const auto below = [&random](Value bound) {
    return static_cast<Value>(random.below(static_cast<std::uint64_t>(bound)));
  };
  int linearizable = 0;
  constexpr int histories = 20'000;
  for (int round = 0; round < histories; ++round) {
    Story story(Workload::linearizable);
    const Value count = 2 + below(6);
    Value writes = 0;
    for (Value i = 0; i < count; ++i) {
      const Value recent = std::max<Value>(0, writes + 1 - (random.chance(0.6) ? 1 : below(4)));
      Operation each{.start = 2 * i + below(4), .argument = recent, .values = {recent}};
      each.end = each.start + below(8);
      if (random.chance(0.55)) {
        each.action = random.chance(0.5) ? Action::write : Action::swap;
        each.value = ++writes;
        each.outcome = random.chance(0.7) ? ok : static_cast<Outcome>(below(4));
        if (each.outcome == declined) each.action = Action::swap;
        if (each.outcome == declined) each.argument = below(3);
      }
      story.history.operations.push_back(each);
    }
    const bool exists = has_linearization(story.history, (1U << count) - 1, 0);
    linearizable += exists ? 1 : 0;
    CAPTURE(round);
    REQUIRE(story.broken().empty() == exists);
  }
  CHECK(linearizable > histories / 5);
  CHECK(linearizable < histories * 4 / 5);
}

}  // namespace
}  // namespace coterie::bench::verify
