#include <doctest/doctest.h>

#include "tests/unit/node/control/ring_world.h"

namespace coterie::deletion_support_test {

TEST_CASE("a bucket is deleted while a member is away, but only if that member's build is known") {
  RingWorld ring;
  for (const auto& node : ring.nodes) node->crash();
  ring.run_for(std::chrono::seconds(1));
  ring.at(1).start();
  ring.at(2).start();
  ring.run_for(std::chrono::seconds(5));
  const auto refused = ring.order(ring.at(1), topology::DeleteBucket{"default"});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message.contains("the version of these nodes is unknown"));

  ring.at(3).start();
  ring.run_for(std::chrono::seconds(5));
  ring.at(3).crash();
  ring.run_for(std::chrono::seconds(20));
  REQUIRE(ring.order(ring.at(1), topology::DeleteBucket{"default"}));

  auto& old = ring.add(4);
  old.is_old = true;
  old.start();
  const auto joined = ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(old)});
  REQUIRE_FALSE(joined);
  CHECK(joined.error().message.contains("install a newer version"));
}

TEST_CASE("the answer to emptying a bucket waits for the members, and names those that are away") {
  RingWorld ring;
  ring.run_for(std::chrono::seconds(5));
  ring.at(3).crash();
  const auto answer = ring.order(ring.at(1), topology::EmptyBucket{"default"});
  REQUIRE(answer);
  CHECK(answer->epoch->bucket("default")->id == BucketId{2});
  CHECK(answer->unconfirmed == std::vector{ring.at(3).identity.node});
}

TEST_CASE("a late copy of the order to empty a bucket erases nothing") {
  RingWorld ring;
  ring.run_for(std::chrono::seconds(5));
  const topology::EmptyBucket order{"default", BucketId{1}};
  REQUIRE(ring.order(ring.at(1), order));
  const auto again = ring.order(ring.at(2), order);
  REQUIRE_FALSE(again);
  CHECK(again.error().message.contains("has been emptied or replaced"));
}

}  // namespace coterie::deletion_support_test
