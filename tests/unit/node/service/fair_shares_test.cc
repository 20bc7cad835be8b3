#include "node/service/tenants/fair_shares.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "node/service/tenants/fair_level.h"
#include "node/service/tenants/share_queue.h"
#include "tests/unit/node/hand_time.h"

using namespace coterie;
using namespace std::chrono_literals;
using tenants::FairShares;

namespace {

/// An event loop in which work takes time. A request costs little at its start, and the rest in a
/// later turn, like a write that reads first.
class SharedLoop final : public Turns, public Timers {
 public:
  struct Load {
    Duration cost;
    Duration pause{};  // between a client's answer and its next request
    std::size_t done = 0;
    std::size_t refused = 0;
    Duration longest{};
  };

  [[nodiscard]] Instant began() const override { return turn_began_; }
  [[nodiscard]] Instant waits_since() const override { return turn_began_; }
  [[nodiscard]] Busy busy() const override {
    ++readings;
    return {busy_, clock.time - turn_began_, clock.time - turn_began_};
  }
  TimerId start(Duration after, std::move_only_function<void()> callback) override {
    const TimerId id{++last_timer_};
    events_.emplace(std::pair(clock.time + after, id), std::move(callback));
    return id;
  }
  void cancel(TimerId id) override {
    std::erase_if(events_, [id](const auto& each) { return each.first.second == id; });
  }

  void add_clients(std::uint32_t bucket, int clients, Load load) {
    loads[bucket] = load;
    for (int i = 0; i < clients; ++i) send(bucket, {});
  }
  /// Runs the loop, and counts only what happens in the second half of the time.
  void run(Duration time) {
    run_until(clock.time + time / 2);
    for (auto& [bucket, load] : loads) load = {.cost = load.cost, .pause = load.pause};
    run_until(clock.time + time / 2);
  }
  [[nodiscard]] Duration time_of(std::uint32_t bucket) const {
    return loads.at(bucket).cost * static_cast<std::int64_t>(loads.at(bucket).done);
  }

  HandClock clock;
  std::map<std::uint32_t, Load> loads;
  mutable std::size_t readings = 0;

 private:
  void run_until(Instant end) {
    while (clock.time < end) {
      turn_began_ = clock.time = std::max(clock.time, events_.begin()->first.first);
      const std::pair last(turn_began_, TimerId{last_timer_});
      while (!events_.empty() && events_.begin()->first <= last) {
        events_.extract(events_.begin()).mapped()();
        shares.end_event();
      }
      busy_ += clock.time - turn_began_;
    }
  }
  void send(std::uint32_t bucket, Duration pause) {
    start(pause, [this, bucket, sent = clock.time + pause] {
      shares.work_for(BucketId{bucket});
      if (!shares.must_wait(BucketId{bucket})) return begin(bucket, sent);
      const auto waits = shares.wait({.bucket = BucketId{bucket}, .deadline = sent + 2s},
                                     [=, this] { begin(bucket, sent); });
      if (waits) return;
      ++loads[bucket].refused;
      send(bucket, std::chrono::milliseconds(waits.error().retry_after_ms));
    });
  }
  void begin(std::uint32_t bucket, Instant sent) {
    shares.begin_request(BucketId{bucket});
    clock.time += 10us;
    start({}, [=, this] {
      Load& load = loads[bucket];
      shares.work_for(BucketId{bucket});
      clock.time += load.cost - 10us;
      ++load.done;
      load.longest = std::max(load.longest, clock.time - sent);
      send(bucket, load.pause);
    });
  }

  Instant turn_began_;
  Duration busy_{};
  std::uint64_t last_timer_ = 0;
  std::map<std::pair<Instant, TimerId>, std::move_only_function<void()>> events_;

 public:
  FairShares shares{clock, *this, *this, SIZE_MAX};
};

std::map<BucketId, tenants::HeldBack> held_back_in(const SharedLoop& loop) {
  std::map<BucketId, tenants::HeldBack> all;
  loop.shares.report(all);
  return all;
}

}  // namespace

TEST_CASE("the fair level meets small demands, and divides the rest equally") {
  CHECK(tenants::fair_level({20, 1, 8}, 11) == 5);
  CHECK(tenants::fair_level({1, 2}, 10) == 9);
  CHECK(tenants::fair_level({}, 10) == 10);
}

TEST_CASE("the requests of other nodes go first in a tenant's queue, but only eight in a row") {
  using enum tenants::ShareQueue::Whose;
  tenants::ShareQueue queue;
  std::string order;
  for (int i = 0; i < 2; ++i) queue.push(client, {.bytes = 5, .begin = [&] { order += 'c'; }});
  CHECK(queue.is_full(client, 10));
  CHECK(!queue.is_full(peer, 10));
  for (int i = 0; i < 18; ++i) queue.push(peer, {.begin = [&] { order += 'p'; }});
  while (queue.size() > 0) queue.take_next({}).begin();
  CHECK(order == "ppppppppcppppppppcpp");
  CHECK(!queue.is_full(client, 1));
}

TEST_CASE("both lines of a tenant's queue move on without a share, and late requests leave") {
  using enum tenants::ShareQueue::Whose;
  constexpr Instant start{10s};
  tenants::ShareQueue queue;
  for (int i = 0; i < 2; ++i) queue.push(client, {.since = start, .deadline = start + 1s});
  CHECK(queue.next_start(start + 5ms) == start + 5ms);
  CHECK(queue.next_start(Instant::max()) == start + 200ms);
  (void)queue.take_next(start + 200ms);
  CHECK(queue.next_start(Instant::max()) == start + 400ms);
  queue.push(peer, {.since = start + 100ms});
  CHECK(queue.next_start(Instant::max()) == start + 300ms);
  CHECK(!queue.has_late(start + 1002ms));
  CHECK(queue.has_late(start + 1003ms));
  CHECK(queue.take_late().since == start);
  CHECK(!queue.has_late(start + 1h));
}

TEST_CASE("a shard with one tenant measures nothing, and lets nothing wait") {
  SharedLoop loop;
  loop.add_clients(1, 48, {.cost = 1ms});
  loop.run(4s);
  CHECK(loop.time_of(1) > 1900ms);
  CHECK(loop.readings == 0);
  CHECK(held_back_in(loop).empty());
}

TEST_CASE("no tenant of an idle shard waits") {
  SharedLoop loop;
  loop.add_clients(1, 10, {.cost = 100us, .pause = 10ms});
  loop.add_clients(2, 1, {.cost = 100us, .pause = 10ms});
  loop.run(4s);
  CHECK(held_back_in(loop).empty());
}

TEST_CASE("a quiet tenant waits for about one request of a flood, not for all of them") {
  for (const Duration cost : {Duration(50us), Duration(2ms), Duration(20ms)}) {
    CAPTURE(cost.count());
    SharedLoop loop;
    loop.add_clients(1, cost < 1ms ? 800 : 48, {.cost = cost});
    loop.add_clients(2, 1, {.cost = 50us, .pause = 10ms});
    loop.run(6s);
    CHECK(loop.loads[2].longest < 2 * cost + 4ms);
    CHECK(loop.time_of(1) > 1800ms);
    CHECK(loop.loads[1].refused == 0);
    const auto held = held_back_in(loop);
    CHECK(held.at(BucketId{1}).is_over_share);
    CHECK(!held.contains(BucketId{2}));
  }
}

TEST_CASE("two floods get the same time, whatever their requests cost and however many wait") {
  SharedLoop loop;
  loop.add_clients(1, 10, {.cost = 5ms});
  loop.add_clients(2, 500, {.cost = 100us});
  loop.run(4s);
  CHECK(loop.time_of(1) > 650ms);
  CHECK(loop.time_of(2) > 650ms);
}

TEST_CASE("a request that would miss its deadline in the queue is refused at once") {
  SharedLoop loop;
  loop.add_clients(1, 300, {.cost = 10ms});
  loop.add_clients(2, 1, {.cost = 50us, .pause = 10ms});
  loop.run(20s);
  CHECK(loop.loads[1].refused > 0);
  CHECK(loop.loads[1].longest < 2500ms);
  CHECK(loop.loads[2].refused == 0);
}

TEST_CASE("a flood gets the whole shard again when the other tenant has gone") {
  SharedLoop loop;
  loop.add_clients(1, 48, {.cost = 1ms});
  loop.add_clients(2, 1, {.cost = 50us, .pause = 1h});
  loop.run(14s);
  CHECK(loop.time_of(1) > 6900ms);
  CHECK(!loop.shares.is_shared());
}

TEST_CASE("a rare request of another tenant hardly slows a flood of small requests") {
  SharedLoop loop;
  loop.add_clients(1, 50, {.cost = 50us});
  loop.add_clients(2, 1, {.cost = 50us, .pause = 4s});
  loop.run(8s);
  CHECK(loop.time_of(1) > 3700ms);
}

TEST_CASE("a slow disk refuses the bucket that writes much, and lets the others go on") {
  SharedLoop loop;
  const auto write = [&loop](std::uint32_t bucket, std::size_t bytes, Backlog backlog) {
    loop.clock.time += 1ms;
    return loop.shares.backlog_for(BucketId{bucket}, bytes, backlog);
  };
  CHECK(write(1, 100'000, Backlog::clients_wait) == Backlog::clients_wait);
  CHECK(held_back_in(loop).empty());  // a bucket that is alone is nobody's rival
  for (int i = 0; i < 2000; ++i) {
    REQUIRE(write(2, 100, Backlog::clients_wait) == Backlog::slowed);
    REQUIRE(write(1, 100'000, Backlog::clients_wait) == Backlog::clients_wait);
  }
  CHECK(held_back_in(loop).at(BucketId{1}).is_over_share);
  CHECK(!held_back_in(loop).contains(BucketId{2}));
  CHECK(write(2, 100, Backlog::replicas_wait) == Backlog::replicas_wait);
  loop.clock.time += 1min;
  for (std::uint32_t bucket = 1; bucket < 20; ++bucket) {
    CHECK(write(bucket, 100, Backlog::clients_wait) == Backlog::clients_wait);
  }
  loop.shares.note_replica_write(BucketId{1}, 100'000, Backlog::slowed);
  CHECK(write(2, 100, Backlog::clients_wait) == Backlog::slowed);
}
