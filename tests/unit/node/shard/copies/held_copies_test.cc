#include "node/shard/copies/held_copies.h"

#include <doctest/doctest.h>

#include "storage/records/record.h"
#include "tests/unit/last_words.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::copies_test {

TEST_CASE("a copy is not complete while a crash could lose records of a stream") {
  World world;
  const Bytes key = world.key("streamed");
  const PartitionId partition = world.scope(key).partition;
  world.held.find(partition)->set_state(replica::CopyState::unsure);
  Record record;
  record.context.add({.actor = ActorId{1}, .sequence = 1});
  REQUIRE(world.copies.keep_streamed(partition, {}, key, encode_record(key, record)));
  CHECK_FALSE(world.held.refilled(partition));
  CHECK_FALSE(world.held.note_filled(partition));
  // In this store, a sync stands for a checkpoint.
  world.store.sync();
  CHECK(world.held.refilled(partition));
}

TEST_CASE("a copy whose log was damaged keeps what it is sent and answers unsure") {
  World world;
  const Bytes key = world.key("a");
  MemoryStore store(16);
  store.set_damaged({world.scope(key).partition});
  DurableGate gate(
      store, [](ConnectionId, const Bytes&) {}, [](coordinator::Tag) {});
  HeldCopies held(store, gate, Random(1));
  held.set_epoch(world.epoch, node_id(1), ShardIndex{0}, 1);
  LocalCopies copies(held, store, gate);
  CHECK(held.unsure_copies() == 1);
  const Bytes record(world.put(key, "value", 1)->record);
  const auto wrote = copies.write({.scope = world.scope(key), .key = key, .record = record});
  REQUIRE_FALSE(wrote);
  CHECK(wrote.error().code == ErrorCode::unsure);
  CHECK(store.get(Space::records, key)->has_value());
  const auto found = copies.read(wire::ReplicaRead{.scope = world.scope(key), .key = key});
  REQUIRE_FALSE(found);
  CHECK(found.error().code == ErrorCode::unsure);
}

TEST_CASE("a partition of another shard or node is not owned") {
  World world;
  HeldCopies held(world.store, world.gate, Random(1));
  held.set_epoch(world.epoch, node_id(1), ShardIndex{1}, 2);
  LocalCopies odd(held, world.store, world.gate);
  const wire::ReplicaScope even{.partition = PartitionId{2},
                                .configuration = ConfigurationNumber{1}};
  const auto found = odd.read(wire::ReplicaRead{.scope = even, .key = world.key("a")});
  REQUIRE_FALSE(found);
  CHECK(found.error().code == ErrorCode::not_owner);
}

TEST_CASE("a generation outlives the process, and is reported when it is durable") {
  World world;
  const auto partition = world.scope(world.key("a")).partition;
  const auto raised = world.held.raise_generation(partition, Generation{4});
  REQUIRE(raised);
  CHECK(*raised > world.store.synced());
  CHECK(world.held.copy(partition)->generation() == Generation{4});
  // The generation is raised already. The call returns the same log position, because that write is
  // not durable yet.
  CHECK(world.held.raise_generation(partition, Generation{3}) == *raised);
  world.store.sync();
  CHECK(world.held.copy(partition)->generation() == Generation{4});
  Restarted again(world);
  CHECK(again.held.copy(partition)->generation() == Generation{4});
  CHECK(again.held.copy(partition)->state() == replica::CopyState::full);
}

TEST_CASE("a copy behind a finished purge is emptied and unsure until it is refilled") {
  World world;
  const Bytes key = world.key("a");
  const auto partition = world.scope(key).partition;
  REQUIRE(world.put(key, "deleted elsewhere", 1));
  REQUIRE(world.held.raise_generation(partition, Generation{4}));
  world.held.heard_of_purge(partition, Generation{4});
  CHECK(world.read(key));

  const auto actor = world.held.copy(partition)->actor();
  world.held.heard_of_purge(partition, Generation{5});
  CHECK(world.held.counters().destroyed_copies == 1);
  CHECK(world.held.unsure_copies() == 1);
  CHECK(world.held.copy(partition)->actor() != actor);
  CHECK(world.read(key).error().code == ErrorCode::unsure);
  CHECK(world.store.get(Space::records, key)->has_value() == false);
  CHECK(world.store.tree(partition)->root() == TreeCell{});
  Restarted again(world);
  CHECK(again.held.unsure_copies() == 1);
  CHECK(again.held.destroyed() == std::set{partition});
  CHECK(again.held.copy(partition)->purged() == Generation{5});

  REQUIRE(world.held.refilled(partition));
  CHECK(world.read(key));
  Restarted later(world);
  CHECK(later.held.unsure_copies() == 0);
}

TEST_CASE("a copy that a purge round finds restored is emptied instead of raised") {
  World world;
  const Bytes key = world.key("a");
  auto scope = world.scope(key);
  REQUIRE(world.put(key, "deleted elsewhere", 1));
  scope.generation = Generation{7};
  const auto raised = world.purges.raise({.scope = scope, .purged = Generation{6}, .actor = {}});
  REQUIRE_FALSE(raised);
  CHECK(raised.error().code == ErrorCode::unsure);
  CHECK(world.held.destroyed() == std::set{scope.partition});
  CHECK(world.store.get(Space::records, key)->has_value() == false);
}

TEST_CASE("a restored copy is empty at once, and its refill counts only after the drop") {
  World world;
  const Bytes key = world.key("a");
  const auto partition = world.scope(key).partition;
  REQUIRE(world.put(key, "deleted elsewhere", 1));
  int new_refills = 0;
  world.held.set_damage_handler([&](PartitionId, BytesView) { ++new_refills; });
  world.store.set_drops_last(true);
  world.held.heard_of_purge(partition, Generation{5});
  CHECK(world.store.get(Space::records, key)->has_value() == false);
  CHECK(world.held.tend() == HeldCopies::Tended::waiting);
  CHECK_FALSE(world.held.refilled(partition));
  CHECK(new_refills == 1);
  world.store.set_drops_last(false);
  CHECK_FALSE(world.held.refilled(partition));
  CHECK(world.held.tend() == HeldCopies::Tended::more);
  CHECK(new_refills == 2);
  CHECK(world.held.unsure_copies() == 1);
  REQUIRE(world.held.refilled(partition));
  CHECK(world.held.unsure_copies() == 0);
}

TEST_CASE("a restored copy that could not be dropped when it was found is emptied later") {
  World world;
  const Bytes key = world.key("a");
  const auto partition = world.scope(key).partition;
  REQUIRE(world.put(key, "deleted elsewhere", 1));
  world.store.set_state(StoreState::stopped, "the disk is broken");
  world.held.heard_of_purge(partition, Generation{5});
  CHECK(world.held.tend() == HeldCopies::Tended::refused);
  world.store.set_state(StoreState::healthy, "");
  CHECK_FALSE(world.held.refilled(partition));
  CHECK(world.held.tend() == HeldCopies::Tended::more);
  CHECK(world.store.get(Space::records, key)->has_value() == false);
  CHECK(world.held.unsure_copies() == 1);
  CHECK(world.held.refilled(partition));
}

TEST_CASE("after a loss of power reads of interval buckets are unsure until compared") {
  World world;
  const Bytes commit = world.key("a");
  const Bytes interval = world.key("a", 2);
  Restarted again(world, 7);
  auto& held = again.held;
  auto& copies = again.copies;
  CHECK(held.copies_in_doubt() == held.copies());
  CHECK(held.unsure_copies() == 0);
  const auto read = [&](LocalCopies& of, const Bytes& key) {
    return of.read(wire::ReplicaRead{.scope = world.scope(key), .key = key});
  };
  const auto scan = [&](LocalCopies& of, const Bytes& key, std::uint32_t bucket) {
    return of.scan(wire::ReplicaScan{
        .scope = world.scope(key), .from = key, .to = key + "\xff", .bucket = BucketId{bucket}});
  };
  CHECK(read(copies, interval).error().code == ErrorCode::unsure);
  CHECK(scan(copies, interval, 2).error().code == ErrorCode::unsure);
  // An older build does not name the bucket whose records it wants.
  CHECK(scan(copies, commit, 0).error().code == ErrorCode::unsure);
  CHECK(read(copies, commit));
  CHECK(scan(copies, commit, 1));

  // After another power loss, the copies may lack writes again. If only the process was killed, a
  // copy that has been compared stays trusted.
  const auto partition = world.scope(interval).partition;
  REQUIRE(held.refilled(partition));
  CHECK(read(copies, interval));
  CHECK(held.copies_in_doubt() + 1 == held.copies());
  Restarted killed(world, 7);
  CHECK(killed.held.copies_in_doubt() + 1 == held.copies());
  CHECK(read(killed.copies, interval));
  Restarted dark(world, 8);
  CHECK(dark.held.copies_in_doubt() == held.copies());
}

TEST_CASE("what power took is not minted again, and writes count as ever") {
  World world;
  const Bytes key = world.key("a", 2);
  const auto mint = [&](LocalCopies& copies, BytesView value, std::uint64_t tag) {
    const wire::Put put{.id = {.high = 1, .low = tag}, .value = value};
    const auto minted = copies.mint(
        world.scope(key), {.key = key, .put = put, .durability = Durability::interval, .now = now},
        coordinator::Tag{tag});
    REQUIRE(minted);
    return std::pair(Bytes(minted->record), minted->dot);
  };
  // This node took a write and lost it in a power loss, because it was not synced. Another owner
  // still has the record.
  World lost;
  const auto [other_record, lost_dot] = mint(lost.copies, "lost", 1);
  Restarted again(world, 7);
  const auto [record, dot] = mint(again.copies, "new", 2);
  CHECK(dot.actor != lost_dot.actor);
  const auto before = again.held.copy(world.scope(key).partition)->actor();
  const auto taken = again.copies.write({.scope = world.scope(key),
                                         .key = key,
                                         .record = other_record,
                                         .durability = wire::Durability::interval});
  REQUIRE(taken);
  // The lost dot belongs to the actor of the earlier run. This run has another actor, so it may
  // keep it, and both values survive.
  CHECK(again.held.copy(world.scope(key).partition)->actor() == before);
  const auto stored = *world.store.get(Space::records, key);
  CHECK(decode_record(key, *stored)->siblings.size() == 2);
}

TEST_CASE("one owner alone, and buckets that are synced at once, doubt nothing") {
  World world;
  HeldCopies alone(world.store, world.gate, Random(6), 7);
  alone.set_epoch(sample_epoch(1), node_id(1), ShardIndex{0}, 1);
  CHECK(alone.copies() > 0);
  CHECK(alone.copies_in_doubt() == 0);
}

}  // namespace coterie::copies_test
