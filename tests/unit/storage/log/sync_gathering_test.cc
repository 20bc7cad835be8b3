#include "storage/log/sync_gathering.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "tests/unit/storage/rig.h"

namespace coterie::gathering_test {
namespace {

using namespace std::chrono_literals;

/// Writers that each wait for their sync, and come back after a random time. As in Committer, a
/// sync may be queued behind the running one, and a timer rings only at whole milliseconds.
struct Writers {
  std::size_t count = 1;
  std::uint64_t writes = 1;  // of each writer at once
  Duration away{};           // on average
  Duration sync{};
  double others_a_second = 0;  // further writes, which come whatever the log does
  bool has_reads = false;      // they keep the loop turning

  struct Outcome {
    double rounds = 0;  // of all writers together
    double syncs = 0;
  };

  [[nodiscard]] Outcome run(bool gathers) const {
    constexpr Duration tick = 20us;
    Random others(1);
    Random random(2);
    SyncGathering gathering;
    std::vector<Instant> comes(count);
    std::vector<std::size_t> waiting;
    bool is_wanted = false;
    bool is_queued = false;
    Instant disk_free;
    Outcome out;
    for (Instant now; now < Instant(2s); now += tick) {
      std::uint64_t arrived = others.chance(others_a_second / (1s / tick)) ? 1 : 0;
      for (std::size_t writer = 0; writer < count; ++writer) {
        if (comes[writer] > now) continue;
        comes[writer] = Instant::max();
        waiting.push_back(writer);
        arrived += writes;
      }
      for (std::uint64_t i = 0; i < arrived; ++i) gathering.on_write();
      is_wanted = is_wanted || arrived > 0;
      const bool is_turn =
          arrived > 0 || has_reads || now == disk_free || now.time_since_epoch() % 1ms == 0ms;
      if (is_wanted && is_turn && !is_queued) is_queued = !gathers || gathering.wait(now) == 0ms;
      if (!is_queued || now < disk_free) continue;
      is_wanted = is_queued = false;
      disk_free = now + sync;
      out.syncs += 1;
      for (const std::size_t writer : std::exchange(waiting, {})) {
        comes[writer] = disk_free + away * static_cast<int>(75 + random.below(50)) / 100;
        out.rounds += 1;
      }
    }
    return out;
  }
  [[nodiscard]] double kept_rate() const { return run(true).rounds / run(false).rounds; }
};

TEST_CASE("writers that keep arriving share a sync in each gap") {
  const Writers writers{.count = 100, .away = 5ms, .sync = 100us};
  CHECK(writers.run(true).syncs < 2200);
  CHECK(writers.run(false).syncs > 10'000);
  CHECK(writers.kept_rate() > 0.85);
}

TEST_CASE("writers that all wait for the sync keep their rate, however much they write at once") {
  for (const std::size_t count : {1U, 2U, 4U, 16U, 50U}) {
    for (const std::uint64_t writes : {1U, 16U}) {
      for (const Duration away : {100us, 400us}) {
        CAPTURE(count);
        CAPTURE(writes);
        CAPTURE(away.count());
        const Writers writers{.count = count, .writes = writes, .away = away, .sync = 100us};
        CHECK(writers.kept_rate() > 0.98);
      }
    }
  }
}

TEST_CASE("a pipeline keeps its rate beside reads, and beside a few other writes") {
  CHECK(Writers{.writes = 16, .away = 600us, .sync = 200us, .has_reads = true}.kept_rate() > 0.97);
  CHECK(Writers{.writes = 16, .away = 100us, .sync = 60us, .others_a_second = 2000}.kept_rate() >
        0.97);
}

TEST_CASE("the syncs of a slow disk never wait") {
  CHECK(Writers{.count = 100, .away = 5ms, .sync = limits::sync_gap}.kept_rate() == 1);
}

TEST_CASE("appends that want no sync do not make a log busy") {
  Rig rig;
  rig.options.overlay_records = 10'000;
  rig.options.segment_bytes = 1U << 20;
  rig.open();
  for (std::uint64_t number = 0; number < 1000; ++number) {
    rig.timers.advance(50us);
    rig.put(number, 1);
    if (number % 5 != 0) continue;
    rig.store->request_sync();
    rig.settle();
    REQUIRE(rig.store->synced() == rig.store->last());
  }
}

TEST_CASE("a store begins a sync that waits even if no further append comes") {
  Rig rig;
  rig.options.overlay_records = 10'000;
  rig.options.segment_bytes = 1U << 20;
  rig.open();
  for (std::uint64_t number = 0; number < 405; ++number) {
    rig.timers.advance(100us);
    rig.put(number, 1);
    rig.store->request_sync();
    rig.settle();
  }
  CHECK(rig.store->status().syncs < 150);
  REQUIRE(rig.store->synced() < rig.store->last());
  SUBCASE("after the gap") {
    rig.timers.advance(limits::sync_gap);
    rig.settle();
    CHECK(rig.store->synced() == rig.store->last());
  }
  SUBCASE("or when it closes") {
    rig.store->close([&] { CHECK(rig.store->synced() == rig.store->last()); });
    rig.settle();
    CHECK(rig.state() == StoreState::healthy);
    rig.timers.advance(limits::sync_gap);
    rig.settle();
    CHECK(rig.state() == StoreState::stopped);
  }
}

}  // namespace
}  // namespace coterie::gathering_test
