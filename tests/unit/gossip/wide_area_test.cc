#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "gossip/settings.h"
#include "tests/unit/gossip/experiments.h"
#include "tests/unit/gossip/world.h"

// Checks the figures for several sites in docs/internals/cluster.md, section Gossip.

namespace coterie::gossip::test {
namespace {

Network slow_links(std::size_t sites) {
  return {.sites = sites, .far_delay = 200ms, .far_loss = 0.02};
}

/// Six nodes that know each other. The even ones are in one site, and the odd ones in another.
struct TwoSites : World {
  explicit TwoSites(std::uint64_t seed) : World(6, seed, slow_links(2), for_wide_area({})) {
    introduce_all();
    for (std::size_t node = 0; node < size(); ++node) {
      at(node).set_neighbours({id_of((node + 2) % size()), id_of((node + 4) % size())});
    }
    run_for(20s);
  }

  /// Returns true if every node sees its own site as alive and the other site as dead.
  [[nodiscard]] bool is_divided() const {
    for (std::size_t a = 0; a < size(); ++a) {
      for (std::size_t b = 0; b < size(); ++b) {
        const auto expected = a % 2 == b % 2 ? MemberState::alive : MemberState::dead;
        if (state_at(a, b) != expected) return false;
      }
    }
    return true;
  }
};

}  // namespace

TEST_CASE("no node is declared dead over slow links, and hardly any is suspected") {
  for (const std::size_t sites : {2U, 3U}) {
    const std::size_t nodes = 3 * sites;
    const FalseAlarms alarms = watch_healthy(nodes, is_small_test() ? 5min : 60min, 1,
                                             slow_links(sites), for_wide_area({}));
    CHECK(alarms.packets > 0);
    CHECK(alarms.declared == 0);
    // Every node that hears of a suspicion counts it, so this allows a single one.
    CHECK(alarms.suspicions < nodes);
  }
}

TEST_CASE("the usual times raise false alarms over slow links") {
  CHECK(watch_healthy(6, 5min, 1, slow_links(2)).suspicions >= 6);
}

TEST_CASE("all sites know of a crash within 15 seconds") {
  const auto times = crash_times(6, 20, 1, slow_links(2), for_wide_area({}));
  MESSAGE("two sites: all know of a crash after ", percentile(times, 0.5) / 1ms,
          " ms at the median, ", times.back() / 1ms, " ms at most");
  CHECK(times.back() <= 15s);
}

TEST_CASE("a site that is cut off is dead within 30 seconds, and comes back") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    TwoSites world(seed);
    for (const std::size_t node : {1U, 3U, 5U}) world.set_side(node, 1);
    CHECK(world.run_until([&] { return world.is_divided(); }, 30s));
    world.run_for(1min);
    world.seen().clear();
    for (const std::size_t node : {1U, 3U, 5U}) world.set_side(node, 0);
    CHECK(world.run_until([&] { return world.all_alive(); }, 10s));
    for (std::size_t node = 0; node < world.size(); ++node) {
      CHECK(world.count(EventKind::dead, node) == 0);
    }
  }
}

TEST_CASE("a rumour reaches the own site at once, although the other site has just been cut off") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    TwoSites world(seed);
    for (const std::size_t node : {1U, 3U, 5U}) world.set_side(node, 1);
    world.set_meta(0, "news");
    world.run_for(150ms);
    for (const std::size_t node : {2U, 4U}) {
      CHECK(world.at(node).find(World::id_of(0))->meta == "news");
    }
  }
}

TEST_CASE(
    "if only the link between two sites is cut, the probes find their way through a witness") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    World world(7, seed, {.sites = 2, .far_delay = 200ms}, for_wide_area({}));
    world.introduce_all();
    world.run_for(20s);
    for (const std::size_t east : {0U, 2U, 4U}) {
      for (const std::size_t west : {1U, 3U, 5U}) world.cut(east, west);
    }
    world.run_for(1min);
    world.seen().clear();
    world.run_for(2min);
    CHECK(world.seen().empty());
    CHECK(world.all_alive());
  }
}

TEST_CASE("a running node switches to the times for slow links, and reads far clocks") {
  World world(6, 1, slow_links(2));
  world.introduce_all();
  world.run_for(20s);
  for (std::size_t node = 0; node < world.size(); ++node) {
    world.at(node).set_settings(for_wide_area({}));
  }
  world.run_for(20s);
  world.seen().clear();
  world.run_for(5min);
  CHECK(world.seen().empty());
  CHECK(world.at(0).clocks().readings(world.now()).size() == 5);
}

TEST_CASE("a new epoch does not wait for the rare probes between sites") {
  TwoSites world(1);
  world.seen().clear();
  world.at(0).set_epoch({.number = {.lineage = 1, .number = 2}, .hash = 3});
  world.run_for(350ms);
  // One ping may get lost.
  CHECK(world.count(EventKind::epoch_ahead, 0) >= 4);
}

}  // namespace coterie::gossip::test
