// Tests of nodes that start with an old copy of their data, or with none, on a simulated network.

#include <doctest/doctest.h>

#include "node/common/identity.h"
#include "tests/unit/node/control/ring_world.h"

namespace coterie::restored_test {

namespace {

using namespace std::chrono_literals;

void note_log(const RingWorld::Node& node, std::uint64_t synced) {
  node.control().note_log(ShardIndex{0}, {.log_id = 7, .synced = synced, .last = synced});
}

void stop(RingWorld& world, RingWorld::Node& node) {
  node.control().leave([] {});
  world.run_for(2s);
  node.crash();
}

/// A cluster in which node 2 has told the others that its log reached position 100. Node 2 is a
/// voter. The tests stop it and start it again.
struct Restarted {
  Restarted() {
    note_log(world.at(2), 100);
    world.run_for(3s);
  }
  RingWorld world;
};

}  // namespace

TEST_CASE("a node that starts with what it had is compared at once, and serves") {
  Restarted one;
  one.world.at(2).crash();
  one.world.at(2).start();
  one.world.run_for(100ms);
  const auto& control = one.world.at(2).control();
  CHECK(control.is_compared());
  note_log(one.world.at(2), 100);
  note_log(one.world.at(2), 120);
  one.world.run_for(3s);
  CHECK_FALSE(control.restored());
}

TEST_CASE("a log that holds less than the others remember was restored: the node says so") {
  Restarted one;
  one.world.at(2).crash();
  one.world.at(2).start();
  one.world.run_for(100ms);
  note_log(one.world.at(2), 99);
  const auto& restored = one.world.at(2).control().restored();
  REQUIRE(restored);
  CHECK(restored->find("--recover-as " + to_hex(node_id(2))) != std::string::npos);
  CHECK(restored->find("cluster-admin replace") != std::string::npos);
  CHECK(one.world.at(2).blocker() == *restored);
}

TEST_CASE("what others remember outlives their own restarts") {
  Restarted one;
  one.world.run_for(10s);
  for (const std::size_t number : {1U, 2U, 3U}) one.world.at(number).crash();
  for (const std::size_t number : {2U, 1U, 3U}) one.world.at(number).start();
  one.world.run_for(100ms);
  note_log(one.world.at(2), 99);
  one.world.run_for(3s);
  CHECK(one.world.at(2).control().restored());
}

TEST_CASE("a node that nobody answers serves after a while, and ends when it hears more") {
  Restarted one;
  one.world.run_for(10s);
  for (const std::size_t number : {1U, 2U, 3U}) one.world.at(number).crash();
  one.world.at(2).start();
  one.world.run_for(100ms);
  note_log(one.world.at(2), 99);
  one.world.run_for(2s);
  CHECK(one.world.at(2).control().is_compared());
  CHECK_FALSE(one.world.at(2).control().restored());
  one.world.at(3).start();
  one.world.run_for(3s);
  CHECK(one.world.at(2).control().restored());
}

TEST_CASE("peers that refuse connections have not answered: a restored node waits for them") {
  Restarted one;
  one.world.run_for(10s);
  for (const std::size_t number : {1U, 2U, 3U}) one.world.at(number).crash();
  auto& node = one.world.at(2);
  node.start();
  note_log(node, 99);
  bool has_served = false;
  const auto look = [&](int milliseconds) {
    for (int i = 0; i < milliseconds; ++i) {
      one.world.run_for(1ms);
      has_served = has_served || node.control().is_compared();
    }
  };
  look(500);
  one.world.at(3).start();
  look(400);
  CHECK(node.control().restored());
  CHECK_FALSE(has_served);
}

TEST_CASE("a restored node is noticed although all nodes have moved") {
  Restarted one;
  one.world.run_for(10s);
  std::vector<Address> doors;
  for (const auto& node : one.world.nodes) {
    node->crash();
    node->config.doors.gossip.port += 1000;
    doors.push_back(RingWorld::door_of(*node));
  }
  for (const auto& node : one.world.nodes) {
    node->config.cluster.initial_members = doors;
    node->start();
  }
  const auto& control = one.world.at(2).control();
  for (int i = 0; i < 100 && !control.is_compared(); ++i) one.world.run_for(100ms);
  REQUIRE(control.is_compared());
  note_log(one.world.at(2), 99);
  CHECK(control.restored());
}

TEST_CASE("a start with one of three away takes no longer than the patience") {
  Restarted one;
  one.world.run_for(10s);
  one.world.at(3).crash();
  one.world.at(2).crash();
  one.world.at(2).start();
  one.world.run_for(990ms);
  CHECK_FALSE(one.world.at(2).control().is_compared());
  one.world.run_for(20ms);
  CHECK(one.world.at(2).control().is_compared());
}

TEST_CASE("a data directory of an earlier run is noticed, though nothing was written since") {
  Restarted one;
  auto& node = one.world.at(2);
  const auto before = node.identity;
  node.crash();
  node.start();
  note_log(node, 100);
  one.world.run_for(5s);
  node.crash();
  node.identity = before;
  node.start();
  one.world.run_for(3s);
  CHECK(node.control().restored());
}

TEST_CASE("a data directory from before the node's first epoch is noticed before it serves") {
  Restarted one;
  auto& node = one.world.at(2);
  node.crash();
  node.start();
  one.world.run_for(3s);
  node.crash();
  const auto names = node.disk.list("epochs");
  REQUIRE(names);
  for (const auto& name : *names) REQUIRE(node.disk.remove("epochs/" + name));
  node.identity.incarnation = 1;
  node.has_data = false;
  node.start();
  bool has_served = false;
  for (int i = 0; i < 5000 && !node.control().restored(); ++i) {
    one.world.run_for(1ms);
    has_served = has_served || node.control().is_compared();
  }
  CHECK(node.control().restored());
  CHECK_FALSE(has_served);
}

TEST_CASE("a voter that forgot its vote is noticed") {
  Restarted one;
  auto& node = one.world.at(2);
  // Node 2 votes twice. Then the file with its votes is replaced by the one from after the first
  // vote.
  const auto ask_for = [&](int weight) {
    const auto done = one.world.commit(
        one.world.at(1), plan::Weigh{.node = node_id(3), .weight = static_cast<unsigned>(weight)});
    REQUIRE(done != nullptr);
    one.world.settle(one.world.at(1));
  };
  ask_for(200);
  const auto old_vote = read_file(node.disk, "vote");
  ask_for(300);
  one.world.run_for(3s);
  const auto new_vote = read_file(node.disk, "vote");
  REQUIRE(old_vote);
  REQUIRE(new_vote);
  REQUIRE(*old_vote != *new_vote);
  node.crash();
  REQUIRE(replace_file(node.disk, "vote", **old_vote));
  node.start();
  one.world.run_for(3s);
  CHECK(node.control().restored());
}

TEST_CASE(
    "who begins anew asks what it was, abstains for one epoch, and is remembered as another") {
  Restarted one;
  auto& lost = one.world.at(2);
  lost.crash();
  const auto index = lost.index;
  auto config = lost.config;
  config.cluster.initial_members = {one.world.door_of(one.world.at(1))};
  one.world.nodes[1] =
      std::make_unique<RingWorld::Node>(one.world.network, index, std::move(config), node_id(2));
  auto& node = one.world.at(2);
  REQUIRE(keep_recovery(node.disk, {}));
  node.start();
  one.world.run_for(5s);
  REQUIRE(node.control().view() != nullptr);
  CHECK(node.control().is_compared());
  REQUIRE(node.control().recovery());
  CHECK(node.control().recovery()->life == 1);
  CHECK(node.control().recovery()->votes == Recovery::Votes::through);
  note_log(node, 0);
  one.world.run_for(3s);
  CHECK_FALSE(node.control().restored());
  // Node 2 does not vote until the other two voters have decided an epoch without it.
  const auto done =
      one.world.commit(one.world.at(1), plan::Weigh{.node = node_id(3), .weight = 200});
  REQUIRE(done != nullptr);
  one.world.settle(one.world.at(1));
  CHECK(node.control().recovery()->votes == Recovery::Votes::over);
  // The node loses its data again, and gets the next life number.
  stop(one.world, node);
  node.identity.incarnation = 1000;
  REQUIRE(keep_recovery(node.disk, {.life = 0, .votes = Recovery::Votes::over, .through = {}}));
  node.start();
  one.world.run_for(5s);
  CHECK(node.control().recovery()->life == 2);
}

TEST_CASE("a voter that began anew where the others are gone: what is said leads out") {
  RingWorld world(4);
  for (const std::size_t number : {1U, 2U}) world.at(number).crash();
  auto config = world.at(2).config;
  config.cluster.initial_members = {world.door_of(world.at(3))};
  world.nodes[1] = std::make_unique<RingWorld::Node>(world.network, world.at(2).index,
                                                     std::move(config), node_id(2));
  auto& node = world.at(2);
  REQUIRE(keep_recovery(node.disk, {}));
  node.start();
  world.run_for(10s);
  REQUIRE(node.control().is_compared());
  const auto said = [](const auto& result, const char* what) {
    REQUIRE_FALSE(result);
    CAPTURE(result.error().message);
    CHECK(result.error().message.find(what) != std::string::npos);
  };
  const auto change = [&world] {
    return world.order(world.at(4), topology::CreateBucket{{.name = "b", .r = 2, .w = 2}});
  };
  const auto force = [&world](std::vector<NodeId> lost) {
    return world.order(world.at(4),
                       topology::ForceLineage{.lost = std::move(lost), .is_confirmed = true});
  };
  said(change(), "stop this node, run `cluster-admin force-lineage` at another node");
  said(force({node_id(1)}), "stop it, name it as lost, too");
  said(force({node_id(1), node_id(2)}), "stop it first");
  stop(world, node);
  REQUIRE(force({node_id(1), node_id(2)}));
  node.start();
  world.run_for(5s);
  REQUIRE(change());
  world.run_for(2s);
  CHECK(node.control().view()->epoch->number().lineage == 2);
  CHECK(node.control().recovery()->votes == Recovery::Votes::over);
}

TEST_CASE("who begins anew waits for one that may remember it, while nobody else does") {
  Restarted one;
  auto& node = one.world.at(2);
  // Node 1 has lost the file in which it remembers the state of other nodes. Node 3 still has its
  // own.
  stop(one.world, node);
  one.world.at(1).crash();
  REQUIRE(one.world.at(1).disk.remove("marks"));
  one.world.at(1).start();
  one.world.run_for(3s);
  one.world.at(3).crash();
  REQUIRE(keep_recovery(node.disk, {}));
  node.start();
  one.world.run_for(1200ms);
  CHECK_FALSE(node.control().is_compared());
  CHECK(node.control().recovery()->life == 0);
  one.world.at(3).start();
  one.world.run_for(3s);
  CHECK(node.control().is_compared());
  CHECK(node.control().recovery()->life == 1);

  SUBCASE("who is dead is not waited for") {
    stop(one.world, node);
    one.world.at(1).crash();
    REQUIRE(one.world.at(1).disk.remove("marks"));
    one.world.at(1).start();
    one.world.run_for(3s);
    one.world.at(3).crash();
    one.world.run_for(15s);
    REQUIRE(keep_recovery(node.disk, {}));
    node.start();
    one.world.run_for(3s);
    CHECK(node.control().is_compared());
    CHECK(node.control().recovery()->life == 1);
  }
}

}  // namespace coterie::restored_test
