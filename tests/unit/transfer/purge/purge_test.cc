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
