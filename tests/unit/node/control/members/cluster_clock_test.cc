#include "node/control/members/cluster_clock.h"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

#include "base/hlc.h"
#include "base/limits.h"
#include "node/common/clamped_clock.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

constexpr Duration bound = limits::max_clock_skew;
const Instant start{100s};

/// Returns the time that a correct clock shows.
WallTime true_time(Instant now) {
  return WallTime(std::chrono::floor<std::chrono::milliseconds>(480'000h + now.time_since_epoch()));
}

std::vector<gossip::ClockReading> peers(const std::vector<Duration>& wrong_by) {
  std::vector<gossip::ClockReading> out;
  for (std::size_t i = 0; i < wrong_by.size(); ++i) {
    out.push_back(
        {.node = NodeId{.high = 0, .low = i + 1}, .base = 480'000h + wrong_by[i], .error = 1ms});
  }
  return out;
}

/// Returns the error that a node's wall clock still has after it was moved into the allowed bounds.
std::chrono::milliseconds left_of(const ClusterClock& clock, Instant now,
                                  std::chrono::milliseconds wrong_by) {
  const WallTime wall = true_time(now) + wrong_by;
  return (clock.bounds() ? clock.bounds()->clamp(now, wall) : wall) - true_time(now);
}

std::chrono::milliseconds clamped(std::chrono::milliseconds own,
                                  const std::vector<Duration>& others) {
  ClusterClock clock;
  clock.judge(start, true_time(start) + own, peers(others));
  return left_of(clock, start, own);
}

class SkewedClock final : public Clock {
 public:
  [[nodiscard]] Instant now() const override { return time; }
  [[nodiscard]] WallTime wall_now() const override { return true_time(time) + wrong_by; }

  Instant time = start;
  std::chrono::milliseconds wrong_by{0};
};

}  // namespace

TEST_CASE("a clock is believed up to 500 ms from the median, and held there beyond") {
  for (const auto sign : {1, -1}) {
    CHECK(clamped(sign * 499ms, {0ms, 0ms}) == sign * 499ms);
    CHECK(clamped(sign * 500ms, {0ms, 0ms}) == sign * 500ms);
    CHECK(clamped(sign * 501ms, {0ms, 0ms}) == sign * 500ms);
    CHECK(clamped(sign * 1h, {0ms, 0ms}) == sign * 500ms);
  }
}

TEST_CASE("one wrong clock of three moves nobody but its own node") {
  for (const auto sign : {1, -1}) {
    CHECK(clamped(0ms, {sign * 1h, 0ms}) == 0ms);
    CHECK(clamped(0ms, {0ms, sign * 1h}) == 0ms);
    CHECK(clamped(sign * 1h, {0ms, 0ms}) == sign * 500ms);
  }
  // A clock that differs from all others is moved towards them, even if it is the only correct one.
  CHECK(clamped(0ms, {1h, 1h}) == 1h - 500ms);
}

TEST_CASE("of an even number the median is what lies between the middle two") {
  CHECK(clamped(1h, {0ms, 0ms, 300ms}) == 800ms);
  CHECK(clamped(-1h, {0ms, 0ms, 300ms}) == -500ms);
  CHECK(clamped(-1h, {0ms, 300ms, 300ms}) == -500ms);
  // If half of the clocks show another time than the rest, nobody can tell which half is wrong. So
  // the earlier time counts.
  CHECK(clamped(500ms, {0ms}) == 500ms);
  CHECK(clamped(502ms, {0ms}) == 501ms);
  CHECK(clamped(1h, {0ms, 0ms, 1h}) == 501ms);
  CHECK(clamped(0ms, {1h}) == 0ms);
  CHECK(clamped(1h, {0ms, 0ms, 0ms}) == 500ms);
}

TEST_CASE("alone, a clock is its own") {
  CHECK(clamped(1h, {}) == 1h);
  ClusterClock clock;
  const auto status = clock.status(start, true_time(start) + 1h, {});
  CHECK(status.ahead == 0ns);
  CHECK(status.clamped_by == 0ns);
  CHECK_FALSE(status.disputed_by);
}

TEST_CASE("a clock that is set while the node runs is held at once, by what was read before") {
  ClusterClock clock;
  CHECK(clock.judge(start, true_time(start), peers({0ms})));
  const Instant later = start + 20s;
  CHECK(left_of(clock, later, 1h) == 500ms);
  // The two clocks now differ, and neither is known to be wrong. So the earlier decision stays,
  // also if no other node answers.
  CHECK_FALSE(clock.judge(later, true_time(later) + 1h, peers({0ms})));
  CHECK(left_of(clock, later, 1h) == 500ms);
  CHECK_FALSE(clock.judge(later, true_time(later) + 1h, {}));
  CHECK(left_of(clock, later, 1h) == 500ms);
  const auto status = clock.status(later, true_time(later) + 1h, peers({0ms}));
  CHECK(status.disputed_by == 1h);
  CHECK(status.clamped_by == 1h - bound);
  // Both clocks show the new time, so they were corrected.
  CHECK(clock.judge(later, true_time(later) + 1h, peers({1h})));
  CHECK(left_of(clock, later, 1h) == 1h);
}

TEST_CASE("beside a dead node, a starting node takes the time on which the others had agreed") {
  for (const std::chrono::milliseconds wrong : {1h, -1h}) {
    auto others = peers({0ms});
    others[0].agreed = others[0].base;
    ClusterClock clock;
    CHECK(clock.judge(start, true_time(start) + wrong, others, 3));
    CHECK(clock.trust() == ClockTrust::agreed);
    CHECK(std::chrono::abs(left_of(clock, start, wrong)) == bound);
    CHECK(clock.status(start, true_time(start) + wrong, others).ahead == wrong);
  }
}

TEST_CASE("without a majority, the earliest clock counts that is not behind the last run") {
  for (const std::chrono::milliseconds wrong : {1h, -1h}) {
    ClusterClock at_wrong;
    ClusterClock at_right;
    at_wrong.recall(start, true_time(start) - 1min);
    at_right.recall(start, true_time(start) - 1min);
    CHECK(at_wrong.judge(start, true_time(start) + wrong, peers({0ms}), 3));
    CHECK(at_right.judge(start, true_time(start), peers({wrong}), 3));
    CHECK(std::chrono::abs(left_of(at_wrong, start, wrong)) == bound + 1ms);
    CHECK(left_of(at_right, start, 0ms) == 0ms);
    CHECK(at_wrong.trust() == ClockTrust::provisional);
    CHECK_FALSE(at_wrong.agreed());
  }
}

TEST_CASE("two wrong clocks of five members are no majority, also if two members are dead") {
  ClusterClock starting;
  starting.judge(start, true_time(start) + 1h, peers({1h, 0ms}), 5);
  CHECK(left_of(starting, start, 1h) == bound + 1ms);
  ClusterClock running;
  CHECK(running.judge(start, true_time(start), peers({0ms, 0ms}), 5));
  CHECK_FALSE(running.judge(start, true_time(start) + 1h, peers({1h, 0ms}), 5));
  CHECK(running.judge(start, true_time(start) + 1h, peers({1h, 0ms, 1h}), 5));
  CHECK(left_of(running, start, 1h) == 1h);
}

TEST_CASE("a rough reading holds a clock that is far ahead, but makes no majority") {
  auto others = peers({0ms, 0ms});
  for (auto& other : others) {
    other.error = 2s;
    other.is_rough = true;
  }
  ClusterClock clock;
  clock.judge(start, true_time(start) + 1h, others, 3);
  CHECK(clock.trust() == ClockTrust::provisional);
  CHECK(left_of(clock, start, 1h) == 2s + bound);
}

TEST_CASE("the only member trusts its clock, and keeps its time when a wrong clock joins") {
  ClusterClock clock;
  CHECK(clock.judge(start, true_time(start), {}, 1));
  CHECK(clock.trust() == ClockTrust::agreed);
  CHECK_FALSE(clock.bounds());
  CHECK(clock.judge(start, true_time(start), peers({-1h}), 2));
  CHECK(left_of(clock, start, 0ms) == 0ms);
}

TEST_CASE("a node whose monotonic clock stood still catches up without a majority") {
  ClusterClock clock;
  clock.judge(start, true_time(start), peers({0ms, 0ms}), 5);
  auto others = peers({1h});
  others[0].agreed = others[0].base;
  CHECK(clock.judge(start, true_time(start) + 1h, others, 5));
  CHECK(left_of(clock, start, 1h) == 1h);
}

TEST_CASE("a node that is alone at its start erases only by a time that has certainly passed") {
  SkewedClock own;
  own.wrong_by = 1h;
  ClampedClock clock(own);
  ClusterClock judge;
  judge.judge(start, own.wall_now(), {}, 3);
  clock.set_bounds(judge.bounds(), judge.trust());
  CHECK(clock.passed() == WallTime());

  judge.recall(start, true_time(start) - 1min);
  clock.set_bounds(judge.bounds(), judge.trust());
  own.time += 10min;
  CHECK(clock.wall_now() == true_time(own.time) + 1h);
  CHECK(clock.passed() == true_time(own.time) - 1min - bound);
  own.wrong_by = -1h;
  CHECK(clock.wall_now() == clock.passed());

  judge.judge(own.time, own.wall_now(), peers({0ms, 0ms}), 3);
  clock.set_bounds(judge.bounds(), judge.trust());
  CHECK(clock.trusted_until() == WallTime::max());
}

TEST_CASE("clocks that agree but are no majority erase only by a time that has certainly passed") {
  SkewedClock own;
  own.wrong_by = 1h;
  ClampedClock clock(own);
  for (const bool has_file : {false, true}) {
    ClusterClock judge;
    if (has_file) judge.recall(start, true_time(start) - 1min);
    CHECK(judge.judge(start, own.wall_now(), peers({1h}), 4));
    clock.set_bounds(judge.bounds(), judge.trust());
    CHECK(clock.is_verified());
    CHECK(clock.wall_now() == true_time(start) + 1h);
    CHECK(clock.passed() <= true_time(start) - 1min);
    if (has_file) CHECK(clock.passed() == true_time(start) - 1min - bound);

    // Three of four clocks have reached the true time, although they do not agree.
    CHECK(judge.judge(start, own.wall_now(), peers({1h, 0ms}), 4));
    clock.set_bounds(judge.bounds(), judge.trust());
    CHECK(clock.passed() == true_time(start) + bound + 1ms);
  }
}

TEST_CASE("a node that cannot read the clocks of old nodes serves, but erases nothing") {
  SkewedClock own;
  own.wrong_by = 1h;
  ClampedClock clock(own);
  ClusterClock judge;
  CHECK(judge.give_up_check());
  CHECK_FALSE(judge.give_up_check());
  clock.set_bounds(judge.bounds(), judge.trust());
  CHECK(clock.is_verified());
  CHECK(clock.wall_now() == own.wall_now());
  CHECK(clock.passed() < true_time(start) - 24h);

  // After its upgrade, one peer reports its time. Two clocks out of four are still no majority.
  CHECK(judge.judge(start, own.wall_now(), peers({0ms}), 4));
  clock.set_bounds(judge.bounds(), judge.trust());
  CHECK(clock.wall_now() == true_time(start) + bound + 1ms);
  CHECK(clock.passed() < true_time(start) - 24h);
}

TEST_CASE("the shards hear of steps, not of every jitter") {
  ClusterClock clock;
  CHECK(clock.judge(start, true_time(start), peers({0ms, 0ms})));
  CHECK_FALSE(clock.judge(start, true_time(start), peers({9ms, 9ms})));
  CHECK(clock.judge(start, true_time(start), peers({10ms, 10ms})));
}

TEST_CASE("status says how far each clock is ahead of this node's, and this one of the median") {
  ClusterClock clock;
  const WallTime wall = true_time(start) + 2s;
  clock.judge(start, wall, peers({0ms, 100ms}));
  const auto status = clock.status(start, wall, peers({0ms, 100ms}));
  CHECK(status.ahead == 1900ms);
  CHECK(status.clamped_by == 1400ms);
  REQUIRE(status.peers.size() == 2);
  CHECK(status.peers[0].ahead == -2s);
  CHECK(status.peers[1].ahead == -1900ms);
  CHECK(status.peers[1].error == 1ms);
}

TEST_CASE("timestamps rise while the clock is set to and fro and the median moves") {
  SkewedClock own;
  ClampedClock clock(own);
  ClusterClock judge;
  HybridClock hybrid;
  Timestamp last = hybrid.make(clock.wall_now());
  const std::vector<std::chrono::milliseconds> wrongs = {0ms, 1h, -1h, 400ms, -1h, 2h, 0ms};
  for (const auto wrong : wrongs) {
    for (const auto median : {0ms, 200ms, -3000ms, 0ms}) {
      own.wrong_by = wrong;
      own.time += 1s;
      judge.judge(own.time, own.wall_now(), peers({median, median}));
      clock.set_bounds(judge.bounds());
      const Timestamp made = hybrid.make(clock.wall_now());
      CHECK(made > last);
      // The medians were at most 200 ms ahead, and a clock may be 500 ms ahead of them. No
      // timestamp may exceed that.
      CHECK(made.wall_ms() <=
            static_cast<std::uint64_t>((true_time(own.time) + 700ms).time_since_epoch().count()));
      last = made;
    }
  }
  CHECK(clock.readings_clamped() > 0);
}
