#include "node/transfer/purge/purge.h"

#include <doctest/doctest.h>

#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/samples.h"

namespace coterie::transfer::purge_test {
namespace {

struct SilentOwners final : PurgePort {
  void list(NodeId, PartitionId, BytesView, Done<PurgeListing>) override {}
  void raise(NodeId, PartitionId, const Raise&, Done<Generation>) override {}
  void apply(NodeId, PartitionId, Generation, std::span<const PurgeEntry>, bool,
             Done<PurgeCompared>) override {}
  bool is_alive(NodeId) const override { return true; }
  WallTime wall_now() const override { return {}; }
};

TEST_CASE("the pause after a pass grows with the pages that had nothing to purge") {
  struct LargeOwners final : PurgePort {
    void list(NodeId, PartitionId, BytesView from, Done<PurgeListing> done) override {
      done(PurgeListing{.reach = from.size() < 100 ? Bytes(from) + "k" : Bytes()});
    }
    void raise(NodeId, PartitionId, const Raise&, Done<Generation>) override {}
    void apply(NodeId, PartitionId, Generation, std::span<const PurgeEntry>, bool,
               Done<PurgeCompared>) override {}
    bool is_alive(NodeId) const override { return true; }
    WallTime wall_now() const override { return {}; }
  } owners;
  HandClock clock;
  HandTimers timers(clock);
  Purge purge(timers, owners,
              {.self = node_id(1),
               .interval = std::chrono::seconds(1),
               .longest_interval = std::chrono::hours(1)});
  purge.set_epoch(sample_epoch(3));
  const auto time_until = [&](bool is_running) {
    const Instant begin = clock.now();
    while (purge.status().is_running != is_running) timers.advance(std::chrono::milliseconds(1));
    return clock.now() - begin;
  };
  CHECK(time_until(true) <= std::chrono::seconds(1));
  const Duration pass = time_until(false);
  CHECK(time_until(true) > 10 * pass);
}

TEST_CASE("an urgent partition is purged between the passes, with growing pauses if in vain") {
  using namespace std::chrono_literals;
  struct Owners final : PurgePort {
    void list(NodeId owner, PartitionId partition, BytesView, Done<PurgeListing> done) override {
      if (owner == node_id(1)) on_list(partition);
      done(PurgeListing{.entries = entries});
    }
    void raise(NodeId, PartitionId, const Raise& to, Done<Generation> done) override {
      done(to.generation);
    }
    void apply(NodeId, PartitionId, Generation, std::span<const PurgeEntry>, bool,
               Done<PurgeCompared> done) override {
      done(PurgeCompared{.foldable = {0}});
    }
    bool is_alive(NodeId) const override { return are_alive; }
    WallTime wall_now() const override { return {}; }

    std::function<void(PartitionId)> on_list;
    std::vector<PurgeEntry> entries;
    bool are_alive = true;
  } owners;
  HandClock clock;
  HandTimers timers(clock);
  Purge purge(timers, owners, {.self = node_id(1), .interval = 5s});
  purge.set_epoch(sample_epoch(3));
  const PartitionId urgent{3};
  int lists = 0;
  bool stays_urgent = false;
  owners.on_list = [&](PartitionId partition) {
    ++lists;
    if (stays_urgent && partition == urgent) purge.hurry(urgent);
  };
  const auto lists_in = [&](Duration time) {
    purge.hurry(urgent);
    for (; time > 0ms; time -= 1ms) timers.advance(1ms);
    return std::exchange(lists, 0);
  };
  SUBCASE("once") {
    CHECK(lists_in(1s) == 1);
    CHECK(purge.status().passes == 0);
  }
  SUBCASE("not while an owner is away") {
    owners.are_alive = false;
    CHECK(lists_in(1s) == 0);
  }
  SUBCASE("not while purges are paused") {
    purge.pause();
    CHECK(lists_in(1s) == 0);
    purge.resume();
  }
  SUBCASE("in vain") {
    stays_urgent = true;
    CHECK(lists_in(1s) == 5);
  }
  SUBCASE("with folds") {
    stays_urgent = true;
    owners.entries = {{.key = "k", .digest = 1, .what = wire::Purging::fold}};
    CHECK(lists_in(1s) > 20);
  }
  (void)lists_in(6s);
  CHECK(purge.status().passes == 1);
}

TEST_CASE("each partition has its own budget and pause for urgent rounds") {
  using namespace std::chrono_literals;
  struct Owners final : PurgePort {
    void list(NodeId owner, PartitionId partition, BytesView, Done<PurgeListing> done) override {
      if (owner == node_id(1)) ++rounds[partition.value];
      PurgeListing listing;
      if (partition.value == folding) {
        listing.entries = {{.key = "k", .digest = 1, .what = wire::Purging::fold}};
      }
      done(std::move(listing));
    }
    void raise(NodeId, PartitionId, const Raise& to, Done<Generation> done) override {
      done(to.generation);
    }
    void apply(NodeId, PartitionId, Generation, std::span<const PurgeEntry>, bool,
               Done<PurgeCompared> done) override {
      done(PurgeCompared{.foldable = {0}});
    }
    bool is_alive(NodeId) const override { return true; }
    WallTime wall_now() const override { return {}; }

    std::map<std::uint32_t, int> rounds;
    std::optional<std::uint32_t> folding;
  } owners;
  HandClock clock;
  HandTimers timers(clock);
  Purge purge(timers, owners, {.self = node_id(1), .interval = 24h});
  purge.set_epoch(sample_epoch(3));
  const auto write_for = [&](Duration time, std::initializer_list<std::uint32_t> partitions) {
    owners.rounds.clear();
    for (; time > 0ms; time -= 20ms) {
      for (const auto partition : partitions) purge.hurry(PartitionId{partition});
      timers.advance(20ms);
    }
  };
  SUBCASE("a burst is followed by one round a minute") {
    owners.folding = 3;
    write_for(30s, {3});
    CHECK(owners.rounds[3] == 32);
    write_for(10min, {3});
    CHECK(owners.rounds[3] == 10);
  }
  SUBCASE("a hopeless partition neither delays another nor profits from it") {
    owners.folding = 2;
    write_for(100s, {3});
    write_for(20s, {2, 3});
    CHECK(owners.rounds[2] >= 32);
    CHECK(owners.rounds[3] <= 1);
  }
  SUBCASE("a key with nothing to tidy gives the burst back") {
    write_for(10min, {3});
    write_for(50min, {3});
    CHECK(owners.rounds[3] < 50);
    owners.folding = 3;
    write_for(2min, {3});
    CHECK(owners.rounds[3] >= 30);
  }
}

TEST_CASE("a round ends when there are fallbacks that it would not ask") {
  HandClock clock;
  HandTimers timers(clock);
  SilentOwners owners;
  Purge purge(timers, owners, {.self = node_id(1)});
  purge.set_epoch(sample_epoch(4));
  purge.start_now();
  timers.advance(std::chrono::milliseconds(1));
  purge.set_epoch(sample_epoch(4));
  CHECK(purge.status().abandoned == 0);
  purge.set_epoch(sample_epoch(4, 16, true));
  CHECK(purge.status().abandoned == 1);
}

}  // namespace
}  // namespace coterie::transfer::purge_test
