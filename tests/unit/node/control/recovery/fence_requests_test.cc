#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

namespace coterie::fence_requests_test {

namespace {

using namespace std::chrono_literals;
using Node = RingWorld::Node;

const Epoch& epoch_at(const Node& node) {
  return *node.control().view()->epoch;
}

/// Tells the node each second that its copy of partition 3 does not vote. It goes on after a fence.
void report(RingWorld& ring, const Node& node, int seconds,
            const std::vector<PartitionId>& unsure = {}) {
  for (int i = 0; i < seconds; ++i) {
    node.control().note_copies(
        {.epoch = epoch_at(node).number(), .unsure = unsure, .without_votes = {PartitionId{3}}});
    for (int step = 0; step < 4; ++step) {
      ring.run_for(250ms);
      ring.do_evidence();
    }
  }
}

/// A fence takes three epochs.
std::uint64_t fences_at(const Node& node) {
  return (epoch_at(node).number().number + 1) / 3;
}

}  // namespace

TEST_CASE("a copy without votes is known to all, and gets a fence for its partition alone") {
  RingWorld ring;
  const Epoch before = epoch_at(ring.at(1));
  report(ring, ring.at(2), 1);
  ring.settle(ring.at(1));
  const auto marks = ring.at(1).control().look()->copies_without_votes();
  CHECK(marks == MarkedCopies{{node_id(2), mark_partitions(std::vector{PartitionId{3}}, 16)}});
  const Epoch& after = epoch_at(ring.at(1));
  CHECK(after.contents().owners == before.contents().owners);
  CHECK(after.configuration(PartitionId{3}) > before.configuration(PartitionId{3}));
  CHECK(after.configuration(PartitionId{4}) == before.configuration(PartitionId{4}));
  // A late report from before the fence causes no second one.
  ring.at(2).control().note_copies({.epoch = before.number(), .without_votes = {PartitionId{3}}});
  ring.run_for(1s);
  CHECK(fences_at(ring.at(1)) == 1);
}

TEST_CASE("a copy with unreadable records is announced only while all its owners are there") {
  RingWorld ring;
  const std::vector damaged{PartitionId{3}};
  const auto is_announced = [&] {
    ring.at(2).control().note_copies({.epoch = epoch_at(ring.at(2)).number()}, damaged);
    ring.run_for(3s);
    return ring.at(1).control().look()->peer(node_id(2))->meta.unsure ==
           mark_partitions(damaged, 16);
  };
  ring.run_for(3s);
  CHECK(is_announced());
  ring.at(3).crash();
  ring.run_for(30s);
  CHECK_FALSE(is_announced());
}

TEST_CASE("a fence waits for the end of a refill, but not for ever") {
  RingWorld ring;
  report(ring, ring.at(2), 100, {PartitionId{4}});
  CHECK(fences_at(ring.at(1)) == 0);
  report(ring, ring.at(2), 30, {PartitionId{4}});
  CHECK(fences_at(ring.at(1)) == 1);
}

TEST_CASE("a disk that is damaged all the time causes few epochs") {
  RingWorld ring;
  report(ring, ring.at(2), 200);
  CHECK(fences_at(ring.at(1)) >= 5);
  CHECK(fences_at(ring.at(1)) <= 8);
}

TEST_CASE("without enough voters the fence waits, says so, and begins when they are back") {
  RingWorld ring;
  ring.at(1).crash();
  ring.at(3).crash();
  ring.run_for(20s);
  report(ring, ring.at(2), 60);
  REQUIRE(ring.at(2).control().fence_obstacle());
  CHECK(ring.at(2).control().fence_obstacle()->contains("start the nodes that are away"));
  ring.at(1).start();
  report(ring, ring.at(2), 4);
  CHECK_FALSE(ring.at(2).control().fence_obstacle());
  CHECK(fences_at(ring.at(2)) >= 1);
}

}  // namespace coterie::fence_requests_test
