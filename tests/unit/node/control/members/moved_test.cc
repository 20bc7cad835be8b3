// Tests of members that come back at another address, on a simulated network.

#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

using namespace coterie;

namespace {

/// Gives the node other ports, as if its machine had a new address.
void move(RingWorld::Node& node, std::uint16_t by = 1000) {
  auto& doors = node.config.doors;
  for (Address* door : {&doors.client, &doors.peer, &doors.gossip, &doors.admin}) door->port += by;
}

/// Starts the node, and reports that its log has all data that other nodes remember of it.
void start_node(RingWorld::Node& node) {
  node.start();
  node.control().note_log(ShardIndex{0}, {.log_id = 7, .synced = 1, .last = 1});
}

/// Returns whether all running nodes know the current address of `subject`.
bool is_known_at(const RingWorld& ring, const RingWorld::Node& subject) {
  const Address& door = RingWorld::door_of(subject);
  for (const auto& node : ring.nodes) {
    const auto* peer = node->control().view()->peer(subject.identity.node);
    const auto* member = node->control().view()->epoch->member(subject.identity.node);
    const bool is_right = peer != nullptr && peer->liveness == wire::Liveness::alive &&
                          peer->gossip == door && peer->meta.peer == subject.config.doors.peer &&
                          member != nullptr && member->address == door.text();
    if (!is_right) return false;
  }
  return true;
}

}  // namespace

TEST_CASE("a member that comes back elsewhere is found, and the epoch learns where") {
  RingWorld ring;
  auto& moved = ring.at(2);
  moved.crash();
  ring.run_for(std::chrono::seconds(10));
  move(moved);
  start_node(moved);
  ring.run_for(std::chrono::seconds(8));
  CHECK(is_known_at(ring, moved));
  CHECK(is_known_at(ring, ring.at(1)));
  const auto epoch = ring.at(1).control().view()->epoch->number().number;
  CHECK(epoch == 2);  // one new epoch was enough to correct the address
  ring.run_for(std::chrono::seconds(10));
  CHECK(ring.at(3).control().view()->epoch->number().number == epoch);
}

TEST_CASE("a cluster whose members have all moved finds together by initial_members") {
  RingWorld ring;
  std::vector<Address> members;
  for (const auto& node : ring.nodes) {
    node->crash();
    move(*node);
    members.push_back(RingWorld::door_of(*node));
  }
  for (const auto& node : ring.nodes) {
    node->config.cluster.initial_members = members;
    start_node(*node);
  }
  ring.run_for(std::chrono::seconds(30));
  for (const auto& node : ring.nodes) CHECK(is_known_at(ring, *node));
}

TEST_CASE("a new node may have the address that a member had before") {
  RingWorld ring;
  auto& moved = ring.at(2);
  moved.crash();
  move(moved);
  start_node(moved);
  ring.run_for(std::chrono::seconds(8));
  auto& fresh = ring.add_at(moved.index, 4);
  REQUIRE(RingWorld::door_of(fresh).port == 7402);
  fresh.start();
  ring.run_for(std::chrono::seconds(8));
  CHECK(fresh.blocker().find("run `cluster-admin join") != std::string::npos);
  const auto staged = ring.stage(ring.at(1), topology::JoinAt{.gossip = RingWorld::door_of(fresh)});
  CHECK_MESSAGE(staged, (staged ? "" : staged.error().message));
  CHECK(ring.at(1).control().gossip().find(moved.identity.node)->address ==
        RingWorld::door_of(moved));
}
