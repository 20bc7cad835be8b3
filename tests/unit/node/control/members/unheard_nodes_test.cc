// Tests of nodes that cannot talk to each other because their keys differ, and of several processes
// with the same node id.

#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

#include "tests/unit/node/control/stored_epochs.h"

namespace coterie::unheard_nodes_test {

namespace {

using namespace std::chrono_literals;

const std::string other_key = "000102030405060708090a0b0c0d0e0f";

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::string advice(const RingWorld::Node& node) {
  return RingWorld::door_of(node).text() +
         " uses another gossip_key; set the same cluster.gossip_key on all nodes";
}

/// Adds a process on another host with a copy of `original`'s data directory.
RingWorld::Node& copy_of(RingWorld& ring, const RingWorld::Node& original) {
  auto& copy = ring.add(original.identity.node.low);
  copy.identity = original.identity;
  copy.has_data = true;
  copy.runs = 100;
  StoredEpochs epochs(copy.disk);
  REQUIRE(epochs.open());
  REQUIRE(epochs.add(original.control().view()->epoch));
  return copy;
}

}  // namespace

TEST_CASE("a node whose UDP is blocked since its start reads the other clocks over TCP") {
  for (const Duration wrong_by : {1h, -1h}) {
    RingWorld ring;
    ring.at(2).crash();
    auto& blocked = ring.at(3);
    blocked.crash();
    ring.world.faults(blocked.index).wall_skew = wrong_by;
    ring.world.link(blocked.index, ring.at(1).index).loss = 1;
    ring.world.link(ring.at(1).index, blocked.index).loss = 1;
    blocked.start();
    ring.run_for(limits::clock_patience);
    CHECK(blocked.control().gossip_counters().packets_in == 0);
    CHECK(blocked.control().view()->clock_trust == ClockTrust::agreed);
    CHECK(std::chrono::abs(blocked.control().clock_status().clamped_by - wrong_by) < 1s);
  }
}

TEST_CASE("a member that comes back with another gossip_key is named on both sides") {
  RingWorld ring;
  auto& odd = ring.at(3);
  odd.crash();
  odd.config.cluster.gossip_key = other_key;
  odd.start();
  ring.run_for(3s);
  const auto silence = [](const RingWorld::Node& asked, const RingWorld::Node& of) {
    const auto& known = asked.control().silences();
    const auto found = known.find(RingWorld::door_of(of));
    return found == known.end() ? std::nullopt : std::optional(found->second);
  };
  for (const std::size_t number : {1U, 2U}) {
    CHECK(silence(ring.at(number), odd) == Silence::other_key);
    CHECK(silence(odd, ring.at(number)) == Silence::other_key);
  }
  CHECK(ring.at(1).control().silences().size() == 1);
  odd.crash();
  odd.config.cluster.gossip_key.clear();
  odd.start();
  ring.run_for(3s);
  for (const auto& node : ring.nodes) CHECK(node->control().silences().empty());
}

TEST_CASE("a node with another gossip_key is not joined, nor does it replace another") {
  RingWorld ring;
  auto& fresh = ring.add(4);
  fresh.config.cluster.gossip_key = other_key;
  fresh.start();
  ring.run_for(1s);
  const auto& door = RingWorld::door_of(fresh);
  const auto join = ring.stage(ring.at(1), topology::JoinAt{.gossip = door});
  REQUIRE_FALSE(join);
  CHECK(join.error().code == ErrorCode::refused);
  CHECK(join.error().message == advice(fresh));
  const auto replace = ring.stage(ring.at(1), topology::ReplaceBy{.node = node_id(2), .by = door});
  REQUIRE_FALSE(replace);
  CHECK(replace.error().message == advice(fresh));
}

TEST_CASE("a cluster is not formed with a node that has another gossip_key, and all say so") {
  RingWorld ring;
  std::vector<Address> doors;
  std::vector<RingWorld::Node*> fresh;
  for (const std::uint64_t id : {11U, 12U, 13U}) {
    fresh.push_back(&ring.add(id));
    doors.push_back(RingWorld::door_of(*fresh.back()));
  }
  for (auto* node : fresh) node->config.cluster.initial_members = doors;
  fresh[2]->config.cluster.gossip_key = other_key;
  for (auto* node : fresh) node->start();
  ring.run_for(5s);
  for (const auto* node : {fresh[0], fresh[1]}) {
    CHECK(node->control().view() == nullptr);
    CHECK(node->blocker() == "the cluster is forming: " + advice(*fresh[2]));
  }
  CHECK(has(fresh[2]->blocker(), advice(*fresh[0])));
  fresh[2]->crash();
  fresh[2]->config.cluster.gossip_key.clear();
  fresh[2]->start();
  ring.run_for(5s);
  for (const auto* node : fresh) CHECK(node->control().view() != nullptr);
}

TEST_CASE("a copy of a running node ends before it says anything, and the original goes on") {
  RingWorld ring;
  const auto& original = ring.at(2);
  auto& copy = copy_of(ring, original);
  copy.start();
  ring.run_for(8s);
  const auto& why = copy.control().restored();
  REQUIRE(why);
  CHECK(has(*why, "at " + RingWorld::door_of(original).text()));
  CHECK(has(*why, "Delete the copy"));
  CHECK_FALSE(copy.control().is_compared());
  CHECK(copy.control().gossip().members().size() == 1);

  const auto trouble = original.control().double_trouble();
  REQUIRE(trouble);
  CHECK(has(*trouble, "was started at " + RingWorld::door_of(copy).text()));
  CHECK_FALSE(original.control().restored());
  // The other members still know only the address of the original.
  CHECK(ring.at(1).control().gossip().find(node_id(2))->address == RingWorld::door_of(original));
  copy.crash();
  ring.run_for(3min);
  CHECK_FALSE(original.control().double_trouble());
}

TEST_CASE("a node that has moved starts at its new address once the old process has ended") {
  RingWorld ring;
  auto& old = ring.at(2);
  auto& moved = copy_of(ring, old);
  moved.start();
  ring.run_for(5s);  // the old process stops slowly
  CHECK_FALSE(moved.control().is_compared());
  old.crash();
  ring.run_for(5s);
  CHECK_FALSE(moved.control().restored());
  CHECK(moved.control().is_compared());
  CHECK(ring.at(1).control().gossip().find(node_id(2))->address == RingWorld::door_of(moved));
}

TEST_CASE("a copy that announces the original's address ends as well") {
  RingWorld ring;
  const auto& original = ring.at(2);
  auto& copy = copy_of(ring, original);
  copy.config.advertise.gossip = RingWorld::door_of(original);
  copy.start();
  ring.run_for(8s);
  CHECK(copy.control().restored());
  CHECK_FALSE(copy.control().is_compared());
  CHECK_FALSE(original.control().restored());
  const auto trouble = original.control().double_trouble();
  REQUIRE(trouble);
  CHECK(has(*trouble, "data directory was started and has the same node id"));
}

TEST_CASE("a node that cannot reach its own advertised address starts at once") {
  RingWorld ring;
  auto& node = ring.at(2);
  auto& elsewhere = copy_of(ring, node);
  node.crash();
  elsewhere.config.advertise.gossip = RingWorld::door_of(node);
  elsewhere.start();
  ring.run_for(1500ms);
  CHECK(elsewhere.control().is_compared());
}

TEST_CASE("a copy that cannot reach the original for a moment still ends") {
  RingWorld ring;
  const auto& original = ring.at(2);
  auto& copy = copy_of(ring, original);
  ring.world.link(copy.index, original.index).is_blocked = true;
  copy.start();
  ring.run_for(2s);
  ring.world.reset_links();
  ring.run_for(8s);
  CHECK(copy.control().restored());
  CHECK_FALSE(copy.control().is_compared());
}

TEST_CASE("a process that may be a copy takes no epoch from others") {
  RingWorld ring;
  auto& copy = copy_of(ring, ring.at(2));
  auto& moved = ring.at(3);
  moved.crash();
  moved.config.doors.gossip.port += 1000;
  moved.start();
  moved.control().note_log(ShardIndex{0}, {.log_id = 7, .synced = 1, .last = 1});
  ring.run_for(10s);
  auto& other = ring.at(1);
  REQUIRE(other.control().view()->epoch->number().number == 2);
  copy.start();
  other.crash();
  other.config.cluster.initial_members = {RingWorld::door_of(copy)};
  other.start();
  ring.run_for(2s);
  CHECK(copy.control().look()->epoch->number().number == 1);
}

TEST_CASE("an old copy that is started while the node is away does not spoil the newest one") {
  RingWorld ring;
  auto& newest = ring.at(2);
  const auto note_log = [](const RingWorld::Node& node, std::uint64_t synced) {
    node.control().note_log(ShardIndex{0}, {.log_id = 7, .synced = synced, .last = synced});
  };
  note_log(newest, 100);
  ring.run_for(3s);
  auto& old = copy_of(ring, newest);
  newest.crash();
  old.start();
  ring.run_for(5s);
  note_log(old, 50);
  ring.run_for(1s);
  CHECK(old.control().restored());
  old.crash();
  newest.start();
  note_log(newest, 100);
  ring.run_for(5s);
  CHECK_FALSE(newest.control().restored());
  CHECK(newest.control().is_compared());
}

}  // namespace coterie::unheard_nodes_test
