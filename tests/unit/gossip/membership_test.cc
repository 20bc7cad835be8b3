#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <vector>

#include "base/ids.h"
#include "tests/unit/gossip/experiments.h"
#include "tests/unit/gossip/world.h"

// Tests of whole clusters, whose nodes join, leave, return and lose their connections.

using coterie::gossip::EventKind;
using coterie::gossip::MemberState;
using coterie::gossip::Settings;
using namespace coterie::gossip::test;
using namespace std::chrono_literals;

namespace {

void let_settle(World& world) {
  world.introduce_all();
  world.run_for(10s);
  REQUIRE(world.all_alive());
  world.seen().clear();
}

bool all_hold(const World& world, std::size_t subject, MemberState state) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (i == subject || !world.running(i)) continue;
    if (world.state_at(i, subject) != state) return false;
  }
  return true;
}

void split(World& world, std::size_t first_of_side_one) {
  for (std::size_t i = 0; i < world.size(); ++i) world.set_side(i, i < first_of_side_one ? 0 : 1);
}

}  // namespace

TEST_CASE("a new member is soon known to all, and knows all") {
  World world(30, 1);
  let_settle(world);
  const std::size_t fresh = world.add_node();
  world.join(fresh, {4});
  CHECK(world.run_until([&] { return world.all_alive(); }, 3s));
  CHECK(world.count(EventKind::joined, fresh) == 30);
  CHECK(world.at(fresh).living() == 31);
  CHECK(world.at(7).living() == 31);
}

TEST_CASE("nodes that start together with the same seeds find each other") {
  World world(3, 2);
  for (std::size_t i = 0; i < 3; ++i) world.join(i, {0, 1, 2});
  CHECK(world.run_until([&] { return world.all_alive(); }, 1s));
}

TEST_CASE("a seed that is not up yet is tried until it is") {
  World world(2, 3);
  world.crash(1);
  world.join(0, {1});
  world.run_for(20s);
  CHECK(world.at(0).living() == 1);
  world.restart(1, {});
  CHECK(world.run_until([&] { return world.all_alive(); }, 31s));
}

TEST_CASE("a join works although packets and connections suffer") {
  World world(10, 4, {.loss = 0.3});
  for (std::size_t i = 1; i < 10; ++i) world.join(i, {0});
  world.join(0, {1, 2});
  CHECK(world.run_until([&] { return world.all_alive(); }, 30s));
}

TEST_CASE("a restart with a higher incarnation is alive again") {
  World world(10, 5);
  let_settle(world);
  world.crash(3);
  REQUIRE(world.run_until([&] { return all_hold(world, 3, MemberState::dead); }, 10s));
  CHECK(world.count(EventKind::dead, 3) == 9);
  CHECK(world.count(EventKind::suspect, 3) == 9);
  world.run_for(60s);
  world.restart(3, {8});
  CHECK(world.run_until([&] { return world.all_alive(); }, 3s));
  CHECK(world.count(EventKind::alive_again, 3) == 9);
  world.run_for(30s);
  CHECK(world.count(EventKind::dead, 3) == 9);
}

TEST_CASE("a restart whose clock went back overtakes what is known of its earlier run") {
  World world(5, 6);
  let_settle(world);
  world.crash(2);
  REQUIRE(world.run_until([&] { return all_hold(world, 2, MemberState::dead); }, 10s));
  world.restart(2, {0}, -500);
  CHECK(world.run_until([&] { return world.all_alive(); }, 5s));
}

TEST_CASE("a quick restart is not taken for dead") {
  World world(10, 7);
  let_settle(world);
  for (std::size_t victim = 0; victim < 10; ++victim) {
    world.crash(victim);
    world.run_for(700ms);
    world.restart(victim, {(victim + 1) % 10});
    world.run_for(10s);
    CHECK(world.count(EventKind::dead, victim) == 0);
    CHECK(world.all_alive());
  }
}

TEST_CASE("who leaves is not dead, and may stop at once") {
  World world(30, 8);
  let_settle(world);
  world.leave(9);
  CHECK(world.run_until([&] { return world.at(9).may_stop(); }, 2s));
  world.crash(9);
  CHECK(world.run_until([&] { return all_hold(world, 9, MemberState::left); }, 2s));
  world.run_for(60s);
  CHECK(world.count(EventKind::left, 9) == 29);
  CHECK(world.count(EventKind::dead, 9) == 0);
  CHECK(world.count(EventKind::suspect, 9) == 0);
  CHECK(world.at(0).living() == 29);

  world.restart(9, {0});
  CHECK(world.run_until([&] { return world.all_alive(); }, 3s));
  CHECK(world.count(EventKind::alive_again, 9) == 29);
}

TEST_CASE("the last one may leave too") {
  World world(1, 9);
  world.leave(0);
  CHECK(world.at(0).may_stop());
}

TEST_CASE("a changed meta reaches all") {
  World world(30, 10);
  let_settle(world);
  world.set_meta(11, "weight 2");
  const auto id = World::id_of(11);
  CHECK(world.run_until([&] { return world.count(EventKind::updated, 11) == 29; }, 2s));
  for (std::size_t i = 0; i < 30; ++i) CHECK(world.at(i).find(id)->meta == "weight 2");
}

TEST_CASE("a changed meta does not wait for the next round of gossip") {
  World world(4, 10);
  let_settle(world);
  for (const char* meta : {"starting", "started", "stopping"}) {
    world.set_meta(0, meta);
    world.run_for(Network().delay_most);
    for (std::size_t i = 1; i < 4; ++i) CHECK(world.at(i).find(World::id_of(0))->meta == meta);
  }
}

TEST_CASE("two halves that meet again are whole in seconds, however long they were apart") {
  for (const auto apart : {20s, 600s}) {
    for (const std::size_t minority : {1U, 10U}) {
      World world(20, 11);
      let_settle(world);
      split(world, 20 - minority);
      world.run_for(apart);
      CHECK(world.state_at(0, 19) == MemberState::dead);
      split(world, 20);
      CHECK(world.run_until([&] { return world.all_alive(); }, 10s));
      world.run_for(30s);
      CHECK(world.all_alive());
    }
  }
}

TEST_CASE("a crowd in two halves is whole again too") {
  const std::size_t nodes = is_small_test() ? 40 : 100;
  World world(nodes, 12);
  let_settle(world);
  split(world, nodes / 2);
  world.run_for(120s);
  CHECK(world.at(0).living() == nodes / 2);
  split(world, nodes);
  CHECK(world.run_until([&] { return world.all_alive(); }, 15s));
}

TEST_CASE("two that cannot reach each other do not make each other dead") {
  World world(10, 13);
  let_settle(world);
  world.cut(2, 5);
  world.run_for(300s);
  CHECK(world.count(EventKind::dead, 2) == 0);
  CHECK(world.count(EventKind::dead, 5) == 0);
}

TEST_CASE("one accuser alone has to wait, several do not") {
  World world(10, 14);
  let_settle(world);
  split(world, 9);  // node 9 is cut off; it accuses the other nine alone
  world.run_for(5s);
  for (std::size_t i = 0; i < 9; ++i) {
    CHECK(world.state_at(9, i) != MemberState::dead);
    CHECK(world.state_at(i, 9) == MemberState::dead);
  }
  world.run_for(55s);
  for (std::size_t i = 0; i < 9; ++i) CHECK(world.state_at(9, i) == MemberState::dead);
}

TEST_CASE("the long dead are forgotten, and can come back") {
  Settings settings;
  settings.forget_after = 60s;
  World world(5, 15, {}, settings);
  let_settle(world);
  world.crash(1);
  world.leave(2);
  world.run_for(1s);
  world.crash(2);
  world.run_for(50s);
  CHECK(world.at(0).find(World::id_of(1)) != nullptr);
  world.run_for(60s);
  for (const std::size_t i : {0U, 3U, 4U}) {
    CHECK(world.at(i).find(World::id_of(1)) == nullptr);
    CHECK(world.at(i).find(World::id_of(2)) == nullptr);
    CHECK(world.at(i).members().size() == 3);
  }
  CHECK(world.count(EventKind::forgotten, 1) == 3);
  world.restart(1, {4});
  CHECK(world.run_until([&] { return world.all_alive(); }, 3s));
}

TEST_CASE("one who joins late learns of the dead") {
  World world(5, 16);
  let_settle(world);
  world.crash(1);
  world.run_for(10s);
  const std::size_t fresh = world.add_node();
  world.join(fresh, {0});
  world.run_for(1s);
  CHECK(world.state_at(fresh, 1) == MemberState::dead);
  CHECK(world.count(EventKind::joined, 1) == 0);
}

TEST_CASE("a node that was stopped for long is back when it goes on, and has accused nobody") {
  World world(10, 17);
  let_settle(world);
  world.stall(4, 10s);
  world.run_for(9s);
  CHECK(all_hold(world, 4, MemberState::dead));
  world.run_for(4s);
  CHECK(world.all_alive());
  CHECK(world.at(4).counters().stalls >= 1);
  CHECK(world.at(4).counters().deaths_declared == 0);
  for (std::size_t i = 0; i < 10; ++i) {
    if (i != 4) CHECK(world.count(EventKind::suspect, i) == 0);
  }
}

TEST_CASE("one seed gives one run") {
  const auto digest = [](std::uint64_t seed) {
    World world(20, seed, {.loss = 0.2});
    world.introduce_all();
    world.run_for(20s);
    world.crash(3);
    world.run_for(10s);
    return world.digest();
  };
  const std::uint64_t first = digest(1);
  CHECK(digest(1) == first);
  CHECK(digest(2) != first);
  // ./check runs several builds, and compares this line between them.
  std::cout << "TRACE gossip " << coterie::to_hex(first) << "\n";
}
