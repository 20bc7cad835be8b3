#include "node/index/coverage.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tests/unit/index/rig.h"

namespace coterie::index::coverage_test {

using transition::PlaceQuorum;

Source node_at(std::uint64_t number) {
  return {.node = {.high = 1, .low = number}};
}

/// The partitions 0 and 1 form one group, and partition 2 is another.
struct Round {
  void add(const std::vector<PartitionId>& group, const std::vector<std::uint64_t>& nodes,
           const PlaceQuorum& quorum = PlaceQuorum({2, 2}, 0b111, 0)) {
    std::vector<Coverage::Reader> readers;
    for (const std::uint64_t each : nodes) {
      readers.push_back({node_at(each), static_cast<std::uint8_t>(readers.size())});
    }
    coverage.add(group, readers, quorum);
  }
  /// Returns the numbers of the nodes that must be asked now.
  std::string asked() {
    std::string out;
    while (const auto source = coverage.next()) out += std::to_string(source->node.low);
    return out;
  }
  void answer(std::uint64_t number) { coverage.on_answer(node_at(number), {}); }

  const std::vector<PartitionId> first = {PartitionId{0}, PartitionId{1}};
  const std::vector<PartitionId> second = {PartitionId{2}};
  rig::SharedEpoch epoch = rig::epoch_of();
  Coverage coverage{*epoch};
};

TEST_CASE("a shard is asked once for all its partitions, and a failed one is replaced") {
  Round round;
  round.add(round.first, {1, 2, 3});
  round.add(round.second, {4, 5, 2});
  CHECK(round.asked() == "124");
  round.answer(1);
  round.answer(4);
  CHECK(!round.coverage.is_complete());
  round.coverage.on_failure(node_at(2));
  CHECK(round.asked() == "35");
  round.answer(3);
  round.coverage.on_failure(node_at(5));
  CHECK(round.asked().empty());
  CHECK(!round.coverage.is_waiting());
  CHECK(round.coverage.first_uncovered() == PartitionId{2});
}

TEST_CASE("a wanted shard is asked although the quorum does not need it") {
  Round round;
  const std::vector<Coverage::Reader> readers = {
      {node_at(1), 0}, {node_at(2), 1, true}, {node_at(3), 2, true}};
  round.coverage.add(round.first, readers, PlaceQuorum({1, 1}, 0b111, 0));
  CHECK(round.asked() == "32");
  round.answer(2);
  CHECK(round.coverage.is_complete());
  CHECK(round.coverage.has_heard(node_at(2), round.first));
  CHECK(round.coverage.waits_for(node_at(3)));
  round.coverage.on_answer(node_at(3), {round.epoch->configuration(PartitionId{0}).value});
  CHECK_FALSE(round.coverage.has_heard(node_at(3), round.first));
}

TEST_CASE("a copy counts only in the configuration that the coordinator knows") {
  const std::uint64_t known = rig::epoch_of()->configuration(PartitionId{1}).value;
  using List = std::vector<std::uint64_t>;
  for (const List& theirs : {List{known, 0}, List{known, known + 1}, List{known}}) {
    Round round;
    round.add(round.first, {1, 2, 3});
    CHECK(round.asked() == "12");
    round.answer(1);
    round.coverage.on_answer(node_at(2), theirs);
    CHECK(round.coverage.first_uncovered() == PartitionId{1});
    REQUIRE(round.asked() == "3");
    // Each partition now has its quorum, but from different nodes.
    round.coverage.on_answer(node_at(3), {0, known});
    CHECK(round.coverage.is_complete());
  }
}

TEST_CASE("another shard is asked in place of a silent one, whose answer still counts") {
  Round round;
  round.add(round.first, {1, 2, 3});
  CHECK(round.asked() == "12");
  round.answer(1);
  round.coverage.doubt_the_silent();
  CHECK(round.asked() == "3");
  round.answer(2);
  CHECK(round.coverage.is_complete());
}

TEST_CASE("the owners of another site do not replace those that a site's majority needs") {
  const transition::Groups groups{
      .old_owners = 0b111111, .old_sites = {.owners = {0b000111, 0b111000}, .count = 2, .own = 1}};
  Round local;
  local.add(local.first, {1, 2, 3, 4, 5, 6}, PlaceQuorum::of_read(groups, 2, SiteQuorum::local));
  CHECK(local.asked() == "45");
  local.coverage.on_failure(node_at(4));
  CHECK(local.asked() == "6");
  local.coverage.on_failure(node_at(5));
  local.answer(6);
  CHECK(local.asked().empty());
  CHECK(!local.coverage.is_complete());

  Round each;
  each.add(each.first, {1, 2, 3, 4, 5, 6}, PlaceQuorum::of_read(groups, 4, SiteQuorum::each));
  CHECK(each.asked() == "1245");
}

TEST_CASE("partitions form one group if the same shards read them") {
  const rig::SharedEpoch epoch = rig::epoch_of();
  CHECK(group_partitions(*epoch, [](NodeId) { return std::uint16_t{0}; }).size() == 1);
  const auto shards_of = [](NodeId node) { return static_cast<std::uint16_t>(node.low + 1); };
  const PartitionGroups groups = group_partitions(*epoch, shards_of);
  REQUIRE(groups.size() == 6);
  const std::vector<PartitionId> second = {PartitionId{1}, PartitionId{7}, PartitionId{13}};
  CHECK(groups[1] == second);
}

}  // namespace coterie::index::coverage_test
