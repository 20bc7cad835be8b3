#include <doctest/doctest.h>

#include "ring/transition/entries.h"
#include "storage/records/register.h"
#include "tests/unit/transfer/anti_entropy/repair_world.h"

namespace coterie::transfer::catch_up_test {
namespace {

using namespace std::chrono_literals;

/// Side 0 has voted for a change and lost its disk. The proposal has not reached the others yet.
struct LostVote : RepairWorld {
  LostVote() {
    EpochContents next = transition::following(*epoch);
    next.buckets.push_back({.id = BucketId{3}, .name = "locks", .kind = BucketKind::linearizable});
    adopt(std::move(next));
    lock = *encode_key(
        {.token = epoch->token(BucketId{3}, "a"), .bucket = BucketId{3}, .partition_key = "a"});
    partition = partition_of(lock);
    add_side(0, {partition});
    tell_views();
  }
  /// With this second vote, the change is chosen.
  void let_last_side_accept(std::uint64_t configuration = 1) {
    Register chosen;
    chosen.accepted = {.configuration = ConfigurationNumber{configuration}, .counter = 1};
    REQUIRE(side(2).local.keep(partition, side(2).held.copy(partition)->generation(), lock,
                               encode_register(lock, chosen), false));
  }
  /// After a purge of other keys, a copy refuses earlier ballots for the registers that it lacks.
  void purge() {
    for (std::size_t i = 0; i < 3; ++i) {
      REQUIRE(side(i).held.adopt_purges(partition, Generation{1}, Generation{1}));
    }
  }
  void fence() {
    EpochContents next = transition::following(*epoch);
    REQUIRE(transition::open_fence(next));
    adopt(std::move(next));
  }
  bool votes() {
    const wire::ReplicaScope scope{.partition = partition,
                                   .configuration = epoch->configuration(partition),
                                   .generation = side(0).held.copy(partition)->generation()};
    return side(0).held.find_voter(scope, replica::Use::write).has_value();
  }

  Bytes lock;
  PartitionId partition;
};

TEST_CASE("a refilled copy votes only when it has what was chosen with its lost vote") {
  LostVote world;
  world.run(5s);
  REQUIRE(world.side(0).held.unsure_copies() == 0);
  // Side 2 answers, but does not know the fence, so it can still accept the proposal.
  world.kill(2);
  world.fence();
  world.revive(2);
  world.tell_views();
  world.run(1min);
  CHECK_FALSE(world.votes());
  CHECK(world.side(0).held.copy(world.partition)->may_lack_data());  // so it serves no stream
  world.let_last_side_accept();
  world.adopt(world.epoch->contents());
  world.run(5s);
  CHECK(world.votes());
  CHECK(world.side(0).record(world.lock) == world.side(2).record(world.lock));
}

TEST_CASE("a refill does not count the comparisons of an earlier configuration") {
  LostVote world;
  world.kill(1);
  world.run(5s);
  world.let_last_side_accept();
  world.revive(1);
  world.fence();
  world.run(5s);
  CHECK(world.side(0).held.unsure_copies() == 0);
  CHECK(world.side(0).record(world.lock) == world.side(2).record(world.lock));
}

TEST_CASE("a refill brings the registers that are older than the last purge") {
  LostVote world;
  world.let_last_side_accept();
  world.purge();
  world.run(5s);
  CHECK(world.side(0).held.unsure_copies() == 0);
  CHECK(world.side(0).record(world.lock) == world.side(2).record(world.lock));
  CHECK_FALSE(world.votes());
}

TEST_CASE("a catch-up brings the registers that are older than the last purge") {
  LostVote world;
  world.run(5s);
  world.let_last_side_accept();
  world.fence();
  world.let_last_side_accept(2);
  world.purge();
  world.run(5s);
  CHECK(world.votes());
  CHECK(world.side(0).record(world.lock) == world.side(2).record(world.lock));
}

TEST_CASE("a copy catches up without an owner that is removed as dead") {
  LostVote world;
  world.run(5s);
  world.kill(2);
  EpochContents next = transition::following(*world.epoch);
  next.members.push_back({.id = node_id(4), .address = "127.0.0.1:7404"});
  std::vector<Handover> handovers;
  for (std::uint32_t p = 0; p < world_partitions; ++p) {
    handovers.push_back(
        {.partition = PartitionId{p}, .new_owners = {node_id(1), node_id(2), node_id(4)}});
  }
  REQUIRE(transition::open_change(next, std::move(handovers), {node_id(3)}));
  world.adopt(std::move(next));
  CHECK_FALSE(world.votes());
  world.run(5s);
  CHECK(world.votes());
}

}  // namespace
}  // namespace coterie::transfer::catch_up_test
