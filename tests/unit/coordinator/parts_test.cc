#include "node/coordinator/common/parts.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "base/random.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/latency_tracker.h"
#include "node/coordinator/common/peer_load.h"
#include "node/coordinator/common/place_states.h"
#include "node/coordinator/common/slab.h"
#include "node/coordinator/common/timer_wheel.h"
#include "node/coordinator/writes/request_memory.h"

using namespace coterie;
using namespace coterie::coordinator;
using namespace std::chrono_literals;

TEST_CASE("timers come up in order, never early, at most a tick late") {
  Random random(1);
  TimerWheel wheel;
  CHECK_FALSE(wheel.next().has_value());
  std::map<std::uint64_t, Instant> waiting;
  Instant now(5s);
  std::vector<Tag> due;
  for (std::uint64_t tag = 1; tag <= 5000; ++tag) {
    // Most timers are due soon. Some are due later than the eight seconds that the wheel covers,
    // and some are overdue already.
    const auto ahead = random.chance(0.1) ? random.below(60'000'000) : random.below(50'000);
    const Instant when = now + std::chrono::microseconds(ahead) - 1ms;
    wheel.add(when, Tag{tag});
    waiting[tag] = when;
    if (random.chance(0.5)) now += std::chrono::microseconds(random.below(20'000));
    wheel.advance(now, due);
    for (const Tag up : due) {
      REQUIRE(waiting.contains(up.value));
      CHECK(waiting[up.value] <= now);
      waiting.erase(up.value);
    }
    due.clear();
    for (const auto& [other, time] : waiting) REQUIRE(time > now - 2ms);
  }
  while (!waiting.empty()) {
    REQUIRE(wheel.next().has_value());
    now = std::max(now, *wheel.next());
    wheel.advance(now, due);
    for (const Tag up : due) {
      CHECK(waiting.at(up.value) <= now);
      waiting.erase(up.value);
    }
    due.clear();
  }
  CHECK_FALSE(wheel.next().has_value());
}

TEST_CASE("a wheel that stood still for hours goes on") {
  TimerWheel wheel;
  std::vector<Tag> due;
  wheel.advance(Instant(1h), due);
  wheel.add(Instant(1h + 3ms), Tag{1});
  wheel.add(Instant(3h), Tag{2});
  CHECK(*wheel.next() == Instant(1h + 3ms));
  wheel.advance(Instant(2h), due);
  CHECK(due == std::vector{Tag{1}});
  wheel.advance(Instant(4h), due);
  CHECK(due == std::vector{Tag{1}, Tag{2}});
}

TEST_CASE("a wheel that is first turned long after its zero keeps the order of ticks") {
  TimerWheel wheel;
  std::vector<Tag> due;
  wheel.add(Instant(1h + 20s), Tag{4});
  wheel.add(Instant(1h + 2ms), Tag{2});
  wheel.add(Instant(1h + 1ms), Tag{1});
  wheel.add(Instant(1h + 2ms), Tag{3});
  wheel.advance(Instant(1h), due);
  CHECK(due.empty());
  CHECK(*wheel.next() == Instant(1h + 1ms));
  wheel.advance(Instant(1h + 5ms), due);
  CHECK(due == std::vector{Tag{1}, Tag{2}, Tag{3}});
  wheel.advance(Instant(1h + 30s), due);
  CHECK(due.back() == Tag{4});
}

TEST_CASE("a slot's tags are of one use only, and no more are taken than may be") {
  struct Value {
    int resets = 0;
    void reset() { ++resets; }
  };
  Slab<Value> slab;
  const std::uint64_t first = *slab.take(2);
  const std::uint64_t second = *slab.take(2);
  CHECK_FALSE(slab.take(2).has_value());
  CHECK(slab.find(first) != slab.find(second));
  slab.release(first);
  CHECK(slab.find(first) == nullptr);
  const std::uint64_t third = *slab.take(2);
  CHECK(third != first);
  CHECK(slab.find(first) == nullptr);
  CHECK(slab.find(third)->resets == 2);
  CHECK(slab.find(third + 1000) == nullptr);
  CHECK(slab.size() == 2);
  CHECK(split(make_tag(
                  {.operation = third, .kind = Kind::scan, .purpose = Purpose::hedge, .owner = 6}))
            .operation == third);
  const TagParts parts = split(
      make_tag({.operation = third, .kind = Kind::scan, .purpose = Purpose::hedge, .owner = 6}));
  CHECK(parts.kind == Kind::scan);
  CHECK(parts.purpose == Purpose::hedge);
  CHECK(parts.owner == 6);
}

TEST_CASE("requests are remembered as a map with a bound would") {
  Random random(2);
  constexpr std::size_t most = 120;  // small, so that buckets of the index are full now and then
  RequestMemory memory(most);
  std::vector<RequestMemory::Entry> model;
  Instant now(1s);
  for (int step = 0; step < 20'000; ++step) {
    now += std::chrono::milliseconds(random.below(20));
    // The ids have few bits, so that they repeat and share places in the index.
    const RequestId id{.high = random.below(4), .low = random.below(200)};
    std::erase_if(model, [&](const auto& entry) { return entry.until <= now; });
    const auto known = std::ranges::find(model, id, &RequestMemory::Entry::id);
    RequestMemory::Entry* found = memory.find(id, now);
    REQUIRE((found != nullptr) == (known != model.end()));
    REQUIRE(memory.size() == model.size());
    if (found != nullptr) {
      REQUIRE(found->key_hash == known->key_hash);
      continue;
    }
    const RequestMemory::Entry entry{.id = id, .key_hash = random.next(), .until = now + 1500ms};
    memory.add(entry);
    if (model.size() == most) model.erase(model.begin());
    model.push_back(entry);
  }
}

TEST_CASE("a serial number finds its request until that is forgotten") {
  constexpr std::uint64_t most = 100;  // the memory grows once, and then wraps around
  RequestMemory memory(most);
  CHECK(memory.with_serial(0) == nullptr);
  std::vector<std::uint64_t> serials;
  for (std::uint64_t last = 0; last < 3 * most; ++last) {
    serials.push_back(memory.add({.id = {.high = 1, .low = last}, .until = Instant(2s)}));
    for (std::uint64_t i = 0; i <= last; ++i) {
      const RequestMemory::Entry* entry = memory.with_serial(serials[i]);
      REQUIRE((entry != nullptr) == (last - i < most));
      REQUIRE(entry == memory.find({.high = 1, .low = i}, Instant(1s)));
      if (entry != nullptr) REQUIRE(memory.serial_of(*entry) == serials[i]);
    }
  }
  CHECK(memory.with_serial(0) == nullptr);
  CHECK(memory.find({.high = 1, .low = 3 * most - 1}, Instant(2s)) == nullptr);
  CHECK(memory.with_serial(serials.back()) == nullptr);
}

TEST_CASE("each place is in the set of its state, and in no other") {
  enum class State : std::uint8_t { idle, asked, done };
  PlaceStates<State, State::done> states;
  states.set(1, State::asked);
  states.set(places_most - 1, State::asked);
  states.set(4, State::asked);
  states.set(4, State::done);
  CHECK(states[0] == State::idle);
  CHECK(states[4] == State::done);
  CHECK(states.in(State::done) == only(4));
  CHECK(states.in(State::idle) == ~(only(1) | only(4) | only(places_most - 1)));
  std::vector<std::size_t> asked;
  for (const std::uint8_t place : EachPlace(states.in(State::asked))) asked.push_back(place);
  CHECK(asked == std::vector<std::size_t>{1, places_most - 1});
}

TEST_CASE("the 95th percentile is within a sixth, and follows what changes") {
  LatencyTracker tracker;
  CHECK(tracker.p95() == LatencyTracker::unknown);
  for (int i = 0; i < 2000; ++i) tracker.add(std::chrono::microseconds(i % 100 < 90 ? 200 : 3000));
  CHECK(tracker.p95() >= 3000us);
  CHECK(tracker.p95() <= 3500us);
  for (int i = 0; i < 20'000; ++i) tracker.add(std::chrono::microseconds(100 + i % 100));
  CHECK(tracker.p95() >= 190us);
  CHECK(tracker.p95() <= 232us);
  for (int i = 0; i < 20'000; ++i) tracker.add(1h);
  CHECK(tracker.p95() > 1min);
}

TEST_CASE("hedges are a twentieth of the reads, a few at once") {
  HedgeBudget budget;
  CHECK_FALSE(budget.spend());
  for (int i = 0; i < 20; ++i) budget.earn();
  CHECK(budget.spend());
  CHECK_FALSE(budget.spend());
  for (int i = 0; i < 10'000; ++i) budget.earn();
  int hedges = 0;
  while (budget.spend()) ++hedges;
  CHECK(hedges == 10);
}

TEST_CASE("reads do not join the group of a peer that is far behind") {
  PeerLoad load;
  const NodeId slow{.high = 1, .low = 1};
  const NodeId quick{.high = 0, .low = 2};
  load.set_turn(Instant());
  load.sent(slow);
  CHECK(load.add_to_group(slow) == 1);
  for (std::uint32_t i = 0; i < limits::grouping_backlog; ++i) load.sent(slow);
  CHECK(load.read_cost(slow) < load.read_cost(quick));
  load.set_turn(std::nullopt);
  CHECK(load.read_cost(slow) > load.read_cost(quick));
  load.set_turn(Instant());
  load.sent(slow);
  load.sent(slow);
  CHECK(load.read_cost(slow) > load.read_cost(quick));
}

TEST_CASE("after a group, gets avoid its peer until the others have caught up") {
  PeerLoad load;
  const NodeId first{.high = 1, .low = 1};
  const NodeId second{.high = 0, .low = 2};
  load.set_turn(Instant());
  for (int get = 0; get < 4; ++get) load.add_to_group(first);
  for (int turn = 1; turn < 4; ++turn) {
    load.set_turn(Instant() + turn * 1ms);
    CHECK(load.read_cost(first) > load.read_cost(second));
    load.add_to_group(second);
  }
  load.set_turn(Instant() + 4ms);
  CHECK(load.read_cost(first) == load.read_cost(second));
}

TEST_CASE("outstanding requests are counted a peer") {
  PeerLoad load;
  const NodeId a{.high = 1, .low = 1};
  const NodeId b{.high = 0, .low = 2};
  load.sent(a);
  load.sent(b);
  load.sent(a);
  load.settled(a);
  CHECK(load.outstanding(a) == 1);
  CHECK(load.outstanding(b) == 1);
  CHECK(load.outstanding(NodeId{.high = 9, .low = 9}) == 0);

  // The counts survive the growth of the hash table.
  for (std::uint64_t peer = 0; peer < 200; ++peer) {
    for (std::uint64_t i = 0; i < peer % 7; ++i) load.sent({.high = 5, .low = peer});
  }
  for (std::uint64_t peer = 0; peer < 200; ++peer) {
    CHECK(load.outstanding({.high = 5, .low = peer}) == peer % 7);
  }
}

TEST_CASE("quorums by number and by name") {
  const auto resolved = [](std::uint8_t asked, std::uint32_t owners) {
    const auto count = static_cast<std::uint8_t>(owners);
    return resolve({asked}, {2, 2},
                   {.nodes = {}, .replicas = count, .new_replicas = count, .groups = {}})
        .of_old;
  };
  CHECK(resolved(wire::Quorum::bucket_default, 3) == 2);
  CHECK(resolved(wire::Quorum::quorum, 3) == 2);
  CHECK(resolved(wire::Quorum::quorum, 4) == 3);
  CHECK(resolved(wire::Quorum::all, 5) == 5);
  CHECK(resolved(3, 3) == 3);
  CHECK(resolved(3, 2) == 2);
  CHECK(asks_too_many({4}, {.replicas = 3}));
  CHECK_FALSE(asks_too_many({wire::Quorum::all}, {.replicas = 3}));
}
