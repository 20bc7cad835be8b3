#include "node/shard/copies/local_copies.h"

#include <doctest/doctest.h>

#include "storage/records/versions.h"
#include "tests/unit/last_words.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::copies_test {

TEST_CASE("a put is read at once, and votes only when its log is synced") {
  World world;
  const Bytes key = world.key("a");
  const auto minted = world.put(key, "value", 1);
  REQUIRE(minted);
  CHECK_FALSE(minted->is_durable);
  const auto found = world.read(key);
  REQUIRE(found);
  CHECK(found->record == minted->record);
  CHECK(decode_context(key, minted->context)->seen.covers(minted->dot));
  CHECK(found->rests.position > world.store.synced());
  CHECK(world.votes.empty());
  world.store.write();
  CHECK(world.votes.empty());
  world.store.sync();
  CHECK(world.votes == std::vector{coordinator::Tag{1}});
  CHECK(world.read(key)->rests.position <= world.store.synced());
}

TEST_CASE("puts that leave many siblings are counted") {
  World world;
  const Bytes key = world.key("a");
  for (std::uint64_t i = 1; i <= limits::siblings_warn; ++i) {
    CHECK(world.copies.counters().many_siblings == 0);
    REQUIRE(world.put(key, "blind", i));
  }
  CHECK(world.copies.counters().many_siblings == 1);
}

TEST_CASE("an interval put votes when its log is written") {
  World world;
  REQUIRE(world.put(world.key("a", 2), "value", 1, Durability::interval));
  CHECK(world.votes.empty());
  world.store.write();
  CHECK(world.votes == std::vector{coordinator::Tag{1}});
}

TEST_CASE("a write that changes nothing still rests on the record it found") {
  World world;
  const Bytes key = world.key("a");
  const Bytes record(world.put(key, "value", 1)->record);
  const auto again = world.copies.write({.scope = world.scope(key), .key = key, .record = record});
  REQUIRE(again);
  CHECK(again->position > world.store.synced());
  CHECK(world.copies.counters().merges_unchanged == 1);
}

TEST_CASE("copies of one record merge into siblings, and the tree follows") {
  World one;
  World two;
  two.held.set_epoch(two.epoch, node_id(2), ShardIndex{0}, 1);
  const Bytes key = one.key("a");
  REQUIRE(one.put(key, "first", 1));
  HeldCopies held(two.store, two.gate, Random(77));
  held.set_epoch(two.epoch, node_id(2), ShardIndex{0}, 1);
  LocalCopies other(held, two.store, two.gate);
  const wire::Put put{.id = {.high = 2, .low = 1}, .value = "second"};
  const auto minted =
      other.mint(two.scope(key), {.key = key, .put = put, .now = now}, coordinator::Tag{1});
  REQUIRE(minted);
  REQUIRE(one.copies.write({.scope = one.scope(key), .key = key, .record = minted->record}));
  const auto found = one.read(key);
  REQUIRE(found);
  const auto record = decode_record(key, found->record);
  REQUIRE(record);
  CHECK(record->siblings.size() == 2);
  const auto seen = one.copies.inspect({.scope = one.scope(key), .key = key});
  REQUIRE(seen);
  CHECK(seen->leaf.records == 1);
  CHECK(seen->leaf.hash == leaf_hash(key, seen->digest));
}

TEST_CASE("a damaged record is unsure, redraws the actor, and a repair mends it") {
  World world;
  const Bytes key = world.key("a");
  const Bytes good(world.put(key, "value", 1)->record);
  Bytes bad = good;
  bad[bad.size() / 2] = static_cast<char>(bad[bad.size() / 2] ^ 1);
  Write write{.space = Space::records, .key = key, .value = bad};
  REQUIRE(world.store.append(std::span(&write, 1)));
  const auto actor = world.held.copy(world.scope(key).partition)->actor();
  const auto found = world.read(key);
  REQUIRE_FALSE(found);
  CHECK(found.error().code == ErrorCode::unsure);
  CHECK(world.held.copy(world.scope(key).partition)->actor() != actor);
  CHECK_FALSE(world.put(key, "next", 2));
  CHECK_FALSE(world.copies.write({.scope = world.scope(key), .key = key, .record = good}));
  REQUIRE(world.copies.write(
      {.scope = world.scope(key), .key = key, .record = good, .is_repair = true}));
  REQUIRE(world.read(key));
  CHECK(world.read(key)->record == good);
}

TEST_CASE("what was read before this copy's generation does not stand in for a damaged record") {
  // The other owners may have purged a tombstone that this copy still has. If the damaged record
  // was that tombstone, it deleted the value that now arrives.
  World world;
  const Bytes key = world.key("a");
  const Bytes good(world.put(key, "value", 1)->record);
  Bytes bad = good;
  bad.back() = static_cast<char>(bad.back() ^ 1);
  Write write{.space = Space::records, .key = key, .value = bad};
  REQUIRE(world.store.append(std::span(&write, 1)));
  const auto scope = world.scope(key);
  REQUIRE(world.held.raise_generation(scope.partition, Generation{2}));
  const auto refused =
      world.copies.write({.scope = scope, .key = key, .record = good, .is_repair = true});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::stale_configuration);
  CHECK(refused.error().generation == 2);
  CHECK(world.copies.keep(scope.partition, Generation{1}, key, good, true).error().code ==
        ErrorCode::stale_configuration);
  CHECK_FALSE(world.read(key));
  REQUIRE(world.copies.keep(scope.partition, Generation{2}, key, good, true));
  CHECK(world.read(key)->record == good);
}

TEST_CASE("a scan gives a page in key order and says that there is more") {
  World world;
  const Bytes first = *encode_key({.token = world.epoch->token(BucketId{1}, "p"),
                                   .bucket = BucketId{1},
                                   .partition_key = "p",
                                   .sort_key = "1"});
  std::uint64_t tag = 0;
  for (const auto* sort_key : {"3", "1", "2"}) {
    const Bytes key = *encode_key({.token = world.epoch->token(BucketId{1}, "p"),
                                   .bucket = BucketId{1},
                                   .partition_key = "p",
                                   .sort_key = sort_key});
    REQUIRE(world.put(key, "v", ++tag));
  }
  const auto range = range_of(world.epoch->token(BucketId{1}, "p"), BucketId{1}, "p");
  const auto page = world.copies.scan(wire::ReplicaScan{
      .scope = world.scope(first), .from = range.from, .to = range.to, .limit_records = 2});
  REQUIRE(page);
  CHECK(page->is_truncated);
  REQUIRE(page->entries.size() == 2);
  CHECK(page->entries[0].key == first);
  CHECK(decode_key(page->entries[1].key)->sort_key == "2");
  CHECK(page->rests.position == world.store.last());
}

TEST_CASE("a repair that replaces a damaged record redraws the actor") {
  World world;
  const Bytes key = world.key("a");
  const Bytes before(world.put(key, "heard of by all", 1)->record);
  Bytes bad(world.put(key, "heard of by nobody else", 2)->record);
  bad[bad.size() / 2] = static_cast<char>(bad[bad.size() / 2] ^ 1);
  Write write{.space = Space::records, .key = key, .value = bad};
  REQUIRE(world.store.append(std::span(&write, 1)));
  const auto partition = world.scope(key).partition;
  const auto actor = world.held.copy(partition)->actor();
  REQUIRE(world.copies.write(
      {.scope = world.scope(key), .key = key, .record = before, .is_repair = true}));
  CHECK(world.held.copy(partition)->actor() != actor);
  CHECK(world.put(key, "next", 3));
}

}  // namespace coterie::copies_test
