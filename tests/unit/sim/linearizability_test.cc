#include "tests/sim/oracles/linearizability.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace coterie::sim {
namespace {

using client::Change;
using client::Condition;
using client::Found;
using Verdict = Judgement::Verdict;

Instant at(int ms) {
  return Instant{} + std::chrono::milliseconds(ms);
}

Found found(Bytes value, std::uint64_t revision) {
  return {.is_present = true, .revision = revision, .value = std::move(value)};
}

/// A call with one step, whose result shows the record `record`.
RegisterCall call(int begin, int end, Change step, Found record, std::uint64_t revision) {
  RegisterCall out{.batch = {.steps = {std::move(step)}}, .begin = at(begin), .end = at(end)};
  out.result = {.is_applied = true, .revision = revision, .records = {std::move(record)}};
  return out;
}

RegisterCall put(int begin, int end, const Bytes& value, std::uint64_t revision) {
  return call(begin, end, Change::put("s", value), found("", revision), revision);
}

RegisterCall get(int begin, int end, const Bytes& value, std::uint64_t revision) {
  return call(begin, end, Change::read("s"), found(value, revision), revision);
}

RegisterCall refused(RegisterCall call) {
  call.result->is_applied = false;
  return call;
}

RegisterCall without_result(int begin, Change step) {
  return {.batch = {.steps = {std::move(step)}}, .begin = at(begin)};
}

TEST_CASE("a read sees the last change that ended before it") {
  CHECK(judge_calls({}).verdict == Verdict::linearizable);
  CHECK(judge_calls({put(0, 1, "a", 1), put(2, 3, "b", 2), get(4, 5, "b", 2)}).verdict ==
        Verdict::linearizable);
  const auto stale = judge_calls({put(0, 1, "a", 1), put(2, 3, "b", 2), get(4, 5, "a", 1)});
  CHECK(stale.verdict == Verdict::wrong);
  CHECK(stale.story.find("'a' at 1") != std::string::npos);
  const auto nothing = call(4, 5, Change::read("s"), {}, 0);
  CHECK(judge_calls({put(0, 1, "a", 1), nothing}).verdict == Verdict::wrong);
}

TEST_CASE("calls at the same time may happen in any order, but in one order for all") {
  const auto write = put(0, 9, "b", 2);
  CHECK(judge_calls({put(-2, -1, "a", 1), write, get(3, 4, "a", 1), get(5, 6, "b", 2)}).verdict ==
        Verdict::linearizable);
  CHECK(judge_calls({put(-2, -1, "a", 1), write, get(3, 4, "b", 2), get(5, 6, "a", 1)}).verdict ==
        Verdict::wrong);
}

TEST_CASE("a call without a result takes effect after its begin, once, or never") {
  const auto append = without_result(2, Change::append("s", "b"));
  const auto first = put(0, 1, "a", 1);
  CHECK(judge_calls({first, append, get(3, 4, "a", 1), get(8, 9, "ab", 2)}).verdict ==
        Verdict::linearizable);
  CHECK(judge_calls({first, append, get(8, 9, "a", 1)}).verdict == Verdict::linearizable);
  CHECK(judge_calls({first, append, get(8, 9, "abb", 3)}).verdict == Verdict::wrong);
  CHECK(judge_calls({first, append, get(3, 4, "ab", 2), get(8, 9, "a", 1)}).verdict ==
        Verdict::wrong);
  const auto later = without_result(5, Change::append("s", "b"));
  CHECK(judge_calls({first, later, get(3, 4, "ab", 2)}).verdict == Verdict::wrong);
}

TEST_CASE("a revision grows with each change, and is never given twice") {
  CHECK(judge_calls({put(0, 1, "a", 4), put(2, 3, "b", 9)}).verdict == Verdict::linearizable);
  CHECK(judge_calls({put(0, 1, "a", 4), put(2, 3, "b", 3)}).verdict == Verdict::wrong);
  CHECK(judge_calls({put(0, 9, "a", 4), put(0, 9, "b", 4)}).verdict == Verdict::wrong);
  // The revision 5 was given to the first put or to the second one, but not to both.
  const auto unknown = without_result(2, Change::put("s", "b"));
  CHECK(judge_calls({put(0, 1, "a", 4), unknown, get(3, 4, "b", 5), put(5, 6, "c", 5)}).verdict ==
        Verdict::wrong);
  // An empty partition key may have been purged. Its revision still grows with the next change.
  const auto remove = call(2, 3, Change::remove("s"), {}, 5);
  const auto nothing = call(4, 5, Change::read("s"), {}, 0);
  CHECK(judge_calls({put(0, 1, "a", 4), remove, nothing, put(6, 7, "b", 6)}).verdict ==
        Verdict::linearizable);
  CHECK(judge_calls({put(0, 1, "a", 4), remove, nothing, put(6, 7, "b", 5)}).verdict ==
        Verdict::wrong);
}

TEST_CASE("only one of two clients can win by the same condition") {
  const auto if_absent = [](const Bytes& value) {
    return Change::put("s", value).when(Condition::absent());
  };
  const auto winner = call(0, 9, if_absent("a"), found("", 1), 1);
  const auto second = call(0, 9, if_absent("b"), found("", 2), 2);
  const auto loser = refused(call(0, 9, if_absent("b"), found("a", 1), 1));
  CHECK(judge_calls({winner, loser}).verdict == Verdict::linearizable);
  CHECK(judge_calls({winner, second}).verdict == Verdict::wrong);
  // Nobody had put anything when this client was refused.
  CHECK(judge_calls({refused(call(0, 1, if_absent("b"), {}, 0))}).verdict == Verdict::wrong);
  const auto at_one = Change::put("s", "c").when(Condition::revision(1));
  CHECK(judge_calls({winner, call(10, 11, at_one, found("", 2), 2)}).verdict ==
        Verdict::linearizable);
  CHECK(judge_calls({winner, refused(call(10, 11, at_one, found("a", 1), 1))}).verdict ==
        Verdict::wrong);
}

/// Clients add 1 to a number. Each call takes effect at a random time between its begin and its
/// end, and some clients get no result.
std::vector<RegisterCall> random_adds(Random& random) {
  std::vector<RegisterCall> calls;
  for (int i = 1; i <= 200; ++i) {
    const auto some = [&random] { return static_cast<int>(random.below(60)); };
    const auto revision = static_cast<std::uint64_t>(i);
    calls.push_back(call(10 * i - some(), 10 * i + some(), Change::add("s", 1),
                         found(std::to_string(i), revision), revision));
    if (random.chance(0.05)) calls.back() = without_result(10 * i - some(), Change::add("s", 1));
  }
  return calls;
}

TEST_CASE("histories of a right register are linearizable, and those with a lost change are not") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    auto calls = random_adds(random);
    CHECK(judge_calls(calls).verdict == Verdict::linearizable);
    // One acknowledged change is lost: all later clients see one less.
    const auto lost = static_cast<std::size_t>(50 + random.below(100));
    std::erase_if(calls, [](const RegisterCall& each) { return !each.result; });
    for (std::size_t i = lost; i < calls.size(); ++i) {
      auto& number = calls[i].result->records[0].value;
      number = std::to_string(std::stoi(number) - 1);
    }
    CHECK(judge_calls(calls).verdict == Verdict::wrong);
  }
}

}  // namespace
}  // namespace coterie::sim
