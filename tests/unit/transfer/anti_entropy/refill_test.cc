#include <doctest/doctest.h>

#include "base/limits.h"
#include "node/transfer/anti_entropy/damaged_records.h"
#include "ring/transition/entries.h"
#include "tests/unit/transfer/anti_entropy/repair_world.h"

namespace coterie::transfer {
namespace {

using namespace std::chrono_literals;

/// Opens a change that gives the copies of side 2 to a new node.
void replace_last_side(RepairWorld& world, std::vector<NodeId> removed) {
  EpochContents next = transition::following(*world.epoch);
  next.members.push_back({.id = node_id(4), .address = "127.0.0.1:7404"});
  std::vector<Handover> handovers;
  handovers.reserve(world_partitions);
  for (std::uint32_t p = 0; p < world_partitions; ++p) {
    handovers.push_back(
        {.partition = PartitionId{p}, .new_owners = {node_id(1), node_id(2), node_id(4)}});
  }
  REQUIRE(transition::open_change(next, std::move(handovers), std::move(removed)));
  world.adopt(std::move(next));
}

TEST_CASE("no refill waits for an owner that is removed as dead") {
  RepairWorld world;
  const Bytes missed = world.key(7);
  const Bytes damaged = world.key(8);
  world.add_side(0, {world.partition_of(missed)}, 5);
  world.add_side(1, {}, 6);
  world.put(1, missed, 1);
  world.put_all(damaged, 1);
  world.side(1).damage(damaged);
  world.kill(2);
  world.tell_views();
  world.side(1).held.note_damaged(world.partition_of(damaged), damaged);
  SUBCASE("by the change") {
    replace_last_side(world, {node_id(3)});
  }
  SUBCASE("while the change runs") {
    replace_last_side(world, {});
    world.run(1min);
    REQUIRE(world.side(0).held.copies_in_doubt() == world_partitions);
    EpochContents next = transition::following(*world.epoch);
    REQUIRE(transition::remove_from_changes(next, node_id(3)));
    world.adopt(std::move(next));
  }
  world.run(2min);
  for (std::size_t i = 0; i < 2; ++i) {
    CHECK(world.side(i).held.copies_in_doubt() == 0);
    CHECK(world.side(i).held.unsure_copies() == 0);
    CHECK(world.side(i).record(missed) == RepairWorld::version(missed, 1));
    CHECK(world.side(i).record(damaged) == RepairWorld::version(damaged, 1));
  }
}

TEST_CASE("doubt ends at the last owner that is not removed") {
  RepairWorld world;
  world.add_side(0, {}, 5);
  world.kill(1);
  world.kill(2);
  world.tell_views();
  replace_last_side(world, {node_id(2), node_id(3)});
  CHECK(world.side(0).held.copies_in_doubt() == 0);
  CHECK(world.side(0).anti_entropy.status().refilling.empty());
}

TEST_CASE("a damaged record is made anew from the other owners, and its tree is true") {
  RepairWorld world;
  world.tell_views();
  for (std::uint64_t i = 0; i < 200; ++i) world.put_all(world.key(i), 1);
  const Bytes key = world.key(7);
  // The newest version is on sides 0 and 2. The record of side 0 gets damaged.
  world.put(0, key, 3);
  world.put(2, key, 3);
  const auto actor = world.side(0).held.copy(world.partition_of(key))->actor();
  world.side(0).damage(key);
  const auto met = world.side(0).local.read(wire::ReplicaRead{
      .scope = {.partition = world.partition_of(key), .configuration = ConfigurationNumber{1}},
      .key = key});
  CHECK(met.error().code == ErrorCode::unsure);
  CHECK(world.side(0).anti_entropy.status().damaged_waiting == 1);
  world.run(5s);
  CHECK(world.side(0).record(key) == RepairWorld::version(key, 3));
  CHECK(world.side(0).anti_entropy.status().damaged_waiting == 0);
  CHECK(world.side(0).anti_entropy.status().damaged_refilled == 1);
  CHECK(world.side(0).held.copy(world.partition_of(key))->actor() != actor);
  REQUIRE(world.side(0).anti_entropy.start({}, RepairAction::repair));
  world.run();
  CHECK(world.are_equal());
}

/// Four nodes. The side `fresh` is becoming an owner of the key `hit`.
struct WithNewOwner : RepairWorld {
  WithNewOwner() : RepairWorld(off(), sample_epoch(4, world_partitions)) {
    for (std::size_t i = 0; i < 4; ++i) {
      epoch->owns(node_id(i + 1), partition) ? old.push_back(i) : (void)(fresh = i);
    }
    EpochContents next = transition::following(*epoch);
    const std::vector owners = {node_id(old[0] + 1), node_id(old[1] + 1), node_id(fresh + 1)};
    REQUIRE(transition::open_change(next, {{.partition = partition, .new_owners = owners}}, {}));
    adopt(std::move(next));
  }

  /// Returns the damaged record.
  Bytes damage_at_new_owner() {
    side(fresh).damage(hit);
    side(fresh).held.note_damaged(partition, hit);
    return side(fresh).record(hit);
  }

  const Bytes hit = key(7);
  const PartitionId partition = partition_of(hit);
  std::vector<std::size_t> old;
  std::size_t fresh = 0;
};

TEST_CASE("a damaged record of a new owner is made anew from a quorum of the old ones") {
  WithNewOwner world;
  world.put(world.old[0], world.hit, 1);
  for (const auto side : {world.old[1], world.old[2], world.fresh}) world.put(side, world.hit, 2);
  world.kill(world.old[1]);
  world.kill(world.old[2]);
  const Bytes bad = world.damage_at_new_owner();
  world.run(2min);
  CHECK(world.side(world.fresh).record(world.hit) == bad);
  world.revive(world.old[2]);
  world.run(2min);
  CHECK(world.side(world.fresh).record(world.hit) == RepairWorld::version(world.hit, 2));
}

TEST_CASE("a new owner takes a record of a low generation only if a higher one has it, too") {
  WithNewOwner world;
  world.put_all(world.hit, 1);
  for (const auto side : {world.old[0], world.fresh}) {
    REQUIRE(world.side(side).held.raise_generation(world.partition, Generation{1}));
  }
  Bytes expected = RepairWorld::version(world.hit, 1);
  const Bytes bad = world.damage_at_new_owner();
  SUBCASE("a purge was interrupted") {}
  SUBCASE("a purge has finished, and the others were restored") {
    REQUIRE(world.side(world.fresh).held.adopt_purges(world.partition, {1}, {1}));
    expected = bad;
  }
  SUBCASE("a purge has erased the key, and the others were restored") {
    world.side(world.old[0]).erase(world.hit);
    expected = bad;
  }
  world.run(2min);
  CHECK(world.side(world.fresh).record(world.hit) == expected);
}

TEST_CASE("less than a quorum's answers do not stand in for a damaged record") {
  RepairWorld world;
  world.tell_views();
  const Bytes key = world.key(7);
  world.put_all(key, 1);
  world.put(0, key, 2);
  world.put(2, key, 2);
  world.side(0).damage(key);
  const Bytes bad = world.side(0).record(key);
  world.kill(2);
  world.side(0).held.note_damaged(world.partition_of(key), key);
  world.run(2min);
  CHECK(world.side(0).record(key) == bad);
  // Another owner sends its record in a repair of its own. One owner is not enough to replace a
  // damaged record.
  REQUIRE(world.side(1).anti_entropy.start({}, RepairAction::repair));
  world.run();
  CHECK(world.side(0).record(key) == bad);
  world.revive(2);
  world.run(2min);
  CHECK(world.side(0).record(key) == RepairWorld::version(key, 2));
}

TEST_CASE("a damaged record that nobody else holds goes") {
  RepairWorld world;
  world.tell_views();
  const Bytes key = world.key(7);
  world.put(0, key, 1);
  world.side(0).damage(key);
  world.side(0).held.note_damaged(world.partition_of(key), key);
  world.run(5s);
  CHECK(world.are_equal());
  CHECK(world.side(0).record(key).empty());
}

TEST_CASE("a comparison meets a damaged record on either side, and both are refilled") {
  RepairWorld world;
  world.tell_views();
  for (std::uint64_t i = 0; i < 50; ++i) world.put_all(world.key(i), 1);
  const Bytes here = world.key(3);
  const Bytes there = world.key(4);
  world.side(0).damage(here);
  world.side(1).damage(there);
  // A comparison reads the leaves, and meets the damage, only if some records differ.
  for (std::uint64_t i = 0; i < 50; ++i) world.put(2, world.key(i), 2);
  for (int pass = 0; pass < 3; ++pass) {
    REQUIRE(world.side(0).anti_entropy.start({}, RepairAction::repair));
    world.run(2min);
  }
  CHECK(world.are_equal());
  CHECK(world.side(0).record(here) == RepairWorld::version(here, 2));
  CHECK(world.side(1).record(there) == RepairWorld::version(there, 2));
}

TEST_CASE("a copy whose log was damaged is refilled from both others and answers again") {
  RepairWorld world;
  for (std::uint64_t i = 0; i < 2000; ++i) world.put(1 + i % 2, world.key(i), 1);
  const PartitionId damaged{5};
  world.add_side(0, {damaged});
  world.put(0, world.key(5000), 1);
  world.kill(2);
  world.tell_views();
  CHECK(world.side(0).held.copy(damaged)->state() == replica::CopyState::unsure);
  world.run(1min);
  // A comparison with one other owner is not enough. An acknowledged write may exist only at the
  // third owner.
  CHECK(world.side(0).held.copy(damaged)->state() == replica::CopyState::unsure);
  CHECK(world.side(0).anti_entropy.status().refilling.size() == 1);
  world.revive(2);
  world.tell_views();
  world.run(1min);
  CHECK(world.side(0).held.copy(damaged)->state() == replica::CopyState::full);
  CHECK(world.side(0).store.status().damaged.empty());
  CHECK(world.side(0).anti_entropy.status().copies_refilled == 1);
  for (std::uint64_t i = 0; i < 2000; ++i) {
    const Bytes key = world.key(i);
    if (world.partition_of(key) == damaged) CHECK(!world.side(0).record(key).empty());
  }
  // The damaged owner received records, but sent none.
  CHECK(world.asked[wire::Kind::replica_write] == 0);
}

TEST_CASE("a loss that people accept leaves nothing unsure, and only where they said") {
  RepairWorld world;
  world.kill(1);
  world.kill(2);
  const Bytes key = world.key(1);
  const PartitionId damaged = world.partition_of(key);
  const PartitionId other{(damaged.value + 1) % world_partitions};
  world.add_side(0, {damaged, other});
  world.put(0, key, 1);
  const Bytes second = world.key(2);
  world.put(0, second, 1);
  world.side(0).damage(second);
  world.tell_views();
  world.side(0).held.note_damaged(world.partition_of(second), second);
  world.run(2min);
  auto& repair = world.side(0).anti_entropy;
  CHECK(world.side(0).held.unsure_copies() == 2);
  CHECK(repair.status().damaged_waiting == 1);
  CHECK(*repair.accept_loss(damaged) == 1);
  CHECK(world.side(0).held.copy(damaged)->state() == replica::CopyState::full);
  CHECK(world.side(0).held.copy(other)->state() == replica::CopyState::unsure);
  CHECK(world.side(0).record(key) == RepairWorld::version(key, 1));
  CHECK(*repair.accept_loss({}) >= 1);
  CHECK(world.side(0).held.unsure_copies() == 0);
  CHECK(world.side(0).store.status().damaged.empty());
  CHECK(repair.status().refilling.empty());
  CHECK(repair.status().damaged_waiting == 0);
  CHECK(world.side(0).record(second).empty());
  CHECK(*repair.accept_loss({}) == 0);
}

TEST_CASE("two damaged copies are refilled once all three have been compared") {
  RepairWorld world;
  const PartitionId damaged{5};
  world.add_side(0, {damaged});
  world.add_side(1, {damaged});
  for (std::uint64_t i = 0; i < 300; ++i) world.put(i % 3, world.key(i), 1);
  world.tell_views();
  world.run(1min);
  for (std::size_t i = 0; i < 2; ++i) {
    CHECK(world.side(i).held.copy(damaged)->state() == replica::CopyState::full);
  }
  for (std::uint64_t i = 0; i < 300; ++i) {
    const Bytes key = world.key(i);
    if (world.partition_of(key) == damaged) CHECK(!world.side(0).record(key).empty());
  }
}

TEST_CASE("after a loss of power copies are compared with both others before doubt ends") {
  RepairWorld world;
  const Bytes missed = world.key(7);
  world.add_side(0, {}, 5);
  world.put(2, missed, 1);
  world.kill(2);
  world.tell_views();
  world.run(1min);
  // This node and the third owner may have acknowledged a write that this node has lost. Only the
  // third owner can still have it.
  CHECK(world.side(0).held.copies_in_doubt() == world_partitions);
  CHECK(world.side(0).held.unsure_copies() == 0);
  world.revive(2);
  world.tell_views();
  world.run(1min);
  CHECK(world.side(0).held.copies_in_doubt() == 0);
  CHECK(world.side(0).record(missed) == RepairWorld::version(missed, 1));
  CHECK(world.side(0).anti_entropy.status().refilling.empty());
}

TEST_CASE("all lost power: they compare with one another, and doubt ends") {
  RepairWorld world;
  for (std::size_t i = 0; i < 3; ++i) world.add_side(i, {}, 5 + i);
  for (std::uint64_t i = 0; i < 300; ++i) world.put(i % 3, world.key(i), 1);
  world.tell_views();
  world.run(1min);
  for (std::size_t i = 0; i < 3; ++i) CHECK(world.side(i).held.copies_in_doubt() == 0);
  CHECK(world.are_equal());
}

TEST_CASE("after W was raised, doubt ends only with as many owners as the lower W needs") {
  RepairWorld world;
  auto contents = world.epoch->contents();
  for (Bucket& bucket : contents.buckets) {
    bucket.r = 2;
    bucket.w = 3;
    bucket.least_w = 2;
  }
  world.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
  world.add_side(0, {}, 5);
  world.kill(2);
  world.tell_views();
  world.run(1min);
  CHECK(world.side(0).held.copies_in_doubt() == world_partitions);
}

TEST_CASE("people may take what power took for lost") {
  RepairWorld world;
  world.add_side(0, {}, 5);
  world.kill(2);
  world.tell_views();
  world.run(1min);
  CHECK(world.side(0).held.copies_in_doubt() == world_partitions);
  CHECK(*world.side(0).anti_entropy.accept_loss(PartitionId{3}) == 1);
  CHECK(world.side(0).held.copies_in_doubt() == world_partitions - 1);
  CHECK(*world.side(0).anti_entropy.accept_loss({}) == world_partitions - 1);
  CHECK(world.side(0).held.copies_in_doubt() == 0);
}

TEST_CASE("a refill quorum meets every write quorum of the others, or is all there is") {
  const NodeId a{.high = 1, .low = 1};
  const NodeId b{.high = 1, .low = 2};
  const NodeId c{.high = 1, .low = 3};
  const RefillQuorum usual{{{.others = {a, b}, .needed = 2}}};
  CHECK(usual.is_reached({a, b}, {a, b}));
  CHECK(!usual.is_reached({a}, {a}));
  CHECK(usual.is_reached({a}, {a, b}));
  const RefillQuorum strong{{{.others = {a, b}, .needed = 1}}};
  CHECK(strong.is_reached({a}, {a}));
  CHECK(!strong.is_reached({}, {a}));
  const RefillQuorum alone{{{.others = {}, .needed = 1}}};
  CHECK(!alone.is_reached({}, {}));
  const RefillQuorum in_sites{{{.others = {a, b, c}, .needed = 2},
                               {.others = {a}, .needed = 1},
                               {.others = {b, c}, .needed = 1}}};
  CHECK(in_sites.is_reached({a, c}, {a, c}));
  CHECK(!in_sites.is_reached({b, c}, {b, c}));
}

}  // namespace
}  // namespace coterie::transfer
