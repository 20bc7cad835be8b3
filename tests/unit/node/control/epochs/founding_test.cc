// Tests of initial members that have lost their disks after their cluster had grown.

#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

namespace coterie::founding_test {

namespace {

using namespace std::chrono_literals;
using Node = RingWorld::Node;

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

/// Adds an empty node in place of `lost`, which must be down. The test must start it.
Node& emptied(RingWorld& ring, const Node& lost, std::vector<Address> initial_members) {
  Node& node = ring.add_at(lost.index, 100 + lost.identity.node.low);
  node.config.tls = lost.config.tls;
  node.config.cluster.initial_members = std::move(initial_members);
  node.config.cluster.replicas = 1;
  node.config.cluster.partitions = 16;
  return node;
}

Node& emptied_first(RingWorld& ring) {
  return emptied(ring, ring.at(1), {RingWorld::door_of(ring.at(1))});
}

void crash_all(RingWorld& ring) {
  for (const auto& node : ring.nodes) node->crash();
}

void encrypt(RingWorld& ring) {
  crash_all(ring);
  for (const auto& node : ring.nodes) {
    node->config.tls.certificate = "simulated";
    node->start();
  }
  ring.run_for(3s);
}

}  // namespace

TEST_CASE("a single new node founds its cluster within two seconds") {
  RingWorld ring;
  Node& node = ring.add(9);
  node.config.cluster.initial_members = {RingWorld::door_of(node)};
  node.config.cluster.replicas = 1;
  node.start();
  ring.run_for(2s);
  CHECK(node.control().is_member());
}

TEST_CASE("a first node that lost its disk founds no cluster, however long it was down") {
  for (const bool is_encrypted : {false, true}) {
    for (const Duration down : {Duration(0s), Duration(700ms), Duration(45s)}) {
      for (const bool is_forgotten : {false, true}) {
        CAPTURE(is_encrypted);
        CAPTURE(down.count());
        CAPTURE(is_forgotten);
        RingWorld ring;
        if (is_encrypted) encrypt(ring);
        ring.at(1).crash();
        // After a restart, gossip knows as little of the dead member as after a day.
        for (std::size_t other = 2; is_forgotten && other <= 3; ++other) {
          ring.at(other).crash();
          ring.at(other).start();
        }
        ring.run_for(down);
        Node& node = emptied_first(ring);
        node.start();
        ring.run_for(15s);
        CHECK(node.control().view() == nullptr);
        CHECK(has(node.blocker(), "--recover-as " + to_hex(node_id(1))));
        // The node does not forget the cluster when that goes down.
        ring.at(2).crash();
        ring.at(3).crash();
        ring.run_for(15s);
        CHECK(node.control().view() == nullptr);
      }
    }
  }
}

TEST_CASE("several initial members that all lost their disks found no cluster") {
  for (const Duration down : {Duration(0s), Duration(10s)}) {
    RingWorld ring(5);
    encrypt(ring);
    std::vector<Address> doors;
    for (std::size_t i = 1; i <= 3; ++i) {
      doors.push_back(RingWorld::door_of(ring.at(i)));
      ring.at(i).crash();
    }
    ring.run_for(down);
    for (std::size_t i = 1; i <= 3; ++i) emptied(ring, ring.at(i), doors).start();
    ring.run_for(20s);
    for (std::size_t i = 6; i <= 8; ++i) {
      CHECK(ring.at(i).control().view() == nullptr);
      CHECK(has(ring.at(i).blocker(), "--recover-as"));
    }
  }
}

TEST_CASE("all nodes of a cluster can be emptied one by one, and found a new one") {
  RingWorld ring;
  std::vector<Address> doors;
  for (const auto& node : ring.nodes) doors.push_back(RingWorld::door_of(*node));
  for (std::size_t i = 1; i <= 3; ++i) {
    ring.at(i).crash();
    emptied(ring, ring.at(i), doors).start();
    ring.run_for(5s);
  }
  for (std::size_t i = 4; i <= 6; ++i) CHECK(ring.at(i).control().is_member());
}

TEST_CASE("a node that hears of its old cluster only after founding stops serving") {
  for (const bool is_encrypted : {false, true}) {
    RingWorld ring;
    if (is_encrypted) encrypt(ring);
    crash_all(ring);
    Node& node = emptied_first(ring);
    node.start();
    ring.run_for(3s);
    REQUIRE(node.control().is_member());
    // One forgotten node of an abandoned cluster stops nothing.
    ring.at(2).start();
    ring.run_for(15s);
    REQUIRE(node.control().is_member());
    ring.at(3).start();
    ring.run_for(5s);
    CHECK_FALSE(node.control().is_member());
    CHECK(has(node.blocker(), "--recover-as " + to_hex(node_id(1)) + " --discard-data"));
    CHECK(ring.at(2).control().is_member());
    CHECK(ring.at(2).control().silences().at(RingWorld::door_of(node)) == Silence::other_cluster);
    node.crash();
    node.start();
    CHECK_FALSE(node.control().is_member());
    // An operator who wants to keep the new cluster follows the advice.
    CHECK(has(node.blocker(), "stop all nodes of the old one"));
    ring.at(2).crash();
    ring.at(3).crash();
    node.crash();
    REQUIRE(node.disk.remove("founded-twice"));
    node.start();
    ring.run_for(5s);
    CHECK(node.control().is_member());
  }
}

TEST_CASE("a cluster with another name or key does not keep a node from founding its own") {
  for (const bool has_other_name : {false, true}) {
    RingWorld ring;
    ring.at(1).crash();
    Node& node = emptied_first(ring);
    if (has_other_name) node.config.cluster.name = "another";
    if (!has_other_name) node.config.cluster.gossip_key = "000102030405060708090a0b0c0d0e0f";
    node.start();
    ring.run_for(30s);
    CHECK(node.control().is_member());
  }
}

TEST_CASE("copies of one machine neither join, replace nor found, and are told why") {
  RingWorld ring;
  Node& original = ring.add(4);
  Node& clone = ring.add(4);
  Node& of_member = ring.add(2);
  for (Node* node : {&original, &clone, &of_member}) node->start();
  const auto check_refused = [&ring](const auto& what, const Node& other) {
    const auto staged = ring.stage(ring.at(1), what);
    REQUIRE_FALSE(staged);
    const std::string& why = staged.error().message;
    CHECK(has(why, "has the same id as the node at " + RingWorld::door_of(other).text()));
    CHECK(has(why, "empty its data directory"));
  };
  REQUIRE(ring.stage(ring.at(1), topology::JoinAt{.gossip = RingWorld::door_of(original)}));
  check_refused(topology::JoinAt{.gossip = RingWorld::door_of(clone)}, original);
  check_refused(topology::JoinAt{.gossip = RingWorld::door_of(of_member)}, ring.at(2));
  for (const NodeId replaced : {node_id(2), node_id(3)}) {
    check_refused(topology::ReplaceBy{.node = replaced, .by = RingWorld::door_of(of_member)},
                  ring.at(2));
  }
  for (Node* node : {&original, &clone}) {
    node->crash();
    node->config.cluster.initial_members = {RingWorld::door_of(original),
                                            RingWorld::door_of(clone)};
    node->config.cluster.replicas = 2;
    node->start();
  }
  ring.run_for(5s);
  CHECK(has(original.blocker(), "has the same id as the node at"));
}

}  // namespace coterie::founding_test
