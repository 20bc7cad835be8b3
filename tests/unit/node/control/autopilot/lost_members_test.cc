#include "node/control/autopilot/lost_members.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/node/samples.h"

namespace coterie {
namespace {

/// Member 1 is away, the others miss it, and an empty node with its name runs at another address.
struct LostDisk {
  explicit LostDisk(std::uint64_t members = 3) : contents(sample_epoch(members)->contents()) {
    contents.autopilot.policy.joins = true;
    names = {{.id = to_hex(empty.node), .name = "db1"}};
    for (std::uint64_t i = 1; i <= members; ++i) {
      names.push_back({.id = to_hex(node_id(i)), .name = "db" + std::to_string(i)});
      if (i != 1) answer(i).absences = {{.node = node_id(1)}};
    }
  }

  static NodeFacts empty_node(std::uint64_t number) {
    NodeFacts out;
    out.node = node_id(number);
    out.gossip_address = "new:" + std::to_string(number);
    return out;
  }
  NodeFacts& answer(std::uint64_t number) {
    NodeFacts& facts = *answers[std::to_string(number)];
    facts.node = node_id(number);
    facts.standing = wire::NodeStanding::member;
    facts.cluster = contents.cluster;
    facts.epoch = contents.number;
    return facts;
  }
  /// Returns "new", the obstacle, or the number of the member that the empty node recovers as.
  [[nodiscard]] std::string outcome() const {
    const Epoch epoch = Epoch::make(contents).value();
    const Member* lost = lost_member_of(empty, epoch, NodeNames(names), answers);
    if (lost == nullptr) return "new";
    const auto obstacle = obstacle_to_recovery(empty, *lost, epoch, NodeNames(names), answers);
    return obstacle.empty() ? std::to_string(lost->id.low) : obstacle;
  }

  EpochContents contents;
  NodeFacts empty = empty_node(8);
  std::vector<NamedNode> names;
  FactsByAddress answers;
};

}  // namespace

TEST_CASE("an empty node is a new one, unless it clearly is an absent member") {
  LostDisk scene;
  REQUIRE(scene.outcome() == "1");
  SUBCASE("joins are off") {
    scene.contents.autopilot.policy.joins = false;
  }
  SUBCASE("a dry run") {
    scene.contents.autopilot.policy.is_dry_run = true;
  }
  SUBCASE("the member answers") {
    scene.answer(1);
  }
  SUBCASE("two members have the name") {
    scene.names.back().name = "db1";
  }
  SUBCASE("a spare") {
    scene.empty.is_spare = true;
  }
  SUBCASE("another site") {
    scene.empty.site = "west";
  }
  SUBCASE("it has data") {
    scene.empty.standing = wire::NodeStanding::damaged;
  }
  CHECK(scene.outcome() == "new");
}

TEST_CASE("an address counts more than a name, also for a spare") {
  LostDisk scene;
  scene.names.push_back({.id = to_hex(node_id(9)), .name = "db1"});
  scene.answers["new:9"] = LostDisk::empty_node(9);
  CHECK(scene.outcome().contains("new:9 may be that member, too"));
  scene.empty.gossip_address = "127.0.0.1:7401";
  scene.empty.is_spare = true;
  scene.names.front().name = "db2";
  CHECK(scene.outcome() == "1");
}

TEST_CASE("an empty node does not recover while that could do harm") {
  LostDisk scene;
  scene.answer(2).staged_nodes = {node_id(1)};
  CHECK(scene.outcome().contains("has staged a change"));
  scene.answer(2).absences.front().is_over = true;
  CHECK(scene.outcome().contains("still hears"));
  ++scene.answer(2).epoch.number;
  CHECK(scene.outcome().contains("another epoch"));
  scene.answers.erase("2");
  CHECK(scene.outcome().contains("is away, too"));
  CHECK(LostDisk(2).outcome().contains("no majority"));
  CHECK(LostDisk(1).outcome().contains("no other copy"));
}

TEST_CASE("a member that is refilled but does not vote yet keeps others from recovering") {
  MemberMeta meta;
  CHECK(!has_weak_copies(meta));
  meta.without_votes = all_partitions;
  CHECK(has_weak_copies(meta));
  std::swap(meta.without_votes, meta.unsure);
  CHECK(has_weak_copies(meta));
}

TEST_CASE("an empty node does not recover if the lost disk may have the only copy of a write") {
  LostDisk scene;
  Bucket& bucket = scene.contents.buckets.back();
  bucket.r = 3;
  SUBCASE("W is 1") {
    bucket.w = 1;
  }
  SUBCASE("W was 1") {
    bucket.least_w = 1;
  }
  CHECK(scene.outcome().contains("bucket \"interval\""));
}

}  // namespace coterie
