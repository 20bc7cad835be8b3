#include <doctest/doctest.h>

#include <string>

#include "base/limits.h"
#include "storage/records/record.h"
#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

Bytes record_of(BytesView key, std::uint64_t sequence = 1) {
  Record record;
  const Dot dot{.actor = ActorId{5}, .sequence = sequence};
  record.context.add(dot);
  record.siblings.push_back({.dot = dot, .timestamp = Timestamp{1}, .value = "value"});
  return encode_record(key, record);
}

wire::ReplicaWrite write_of(const ShardWorld& world, BytesView key, BytesView record) {
  return {.scope = world.scope(key), .key = key, .record = record};
}

ParkedFrames::Request one(std::size_t bytes,
                          ParkedFrames::Whose whose = ParkedFrames::Whose::quorums) {
  return {.wanted = {Wanted{.key = "a"}}, .bytes = bytes, .whose = whose};
}

}  // namespace

TEST_CASE("what is not at hand is served once it has been fetched") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = record_of(key);
  world.store.set_cold(true);
  world.hear(ShardWorld::client, ShardWorld::get("a"));
  world.hear(ShardWorld::client, ShardWorld::put("a", "other"));
  world.hear(ShardWorld::peer, write_of(world, key, record));
  world.hear(ShardWorld::peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  CHECK(world.take(ShardWorld::client).empty());
  CHECK(world.take(ShardWorld::peer).empty());
  CHECK(world.store.last() == LogPosition{});
  CHECK(world.shard.status().parked == 4);
  REQUIRE(world.store.wanted().size() == 4);
  for (const auto& wanted : world.store.wanted()) CHECK(wanted.key == key);

  world.store.end_fetches();
  world.store.sync();
  CHECK(world.take(ShardWorld::client).size() == 2);
  CHECK(world.take(ShardWorld::peer).size() == 2);
  CHECK(world.shard.status().parked == 0);
  CHECK(world.shard.status().served.gets == 1);
  CHECK(world.shard.status().operations == 0);
}

TEST_CASE("pages of records are fetched as they are asked for") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  world.store.set_cold(true);
  world.hear(ShardWorld::peer,
             wire::ReplicaScan{
                 .scope = world.scope(key), .from = key, .to = key + 'z', .limit_records = 3});
  wire::ReplicaRecords records{.scope = world.scope(key), .wanted = {}};
  records.wanted.push_back({.key = key});
  world.hear(ShardWorld::peer, records);
  REQUIRE(world.store.wanted().size() == 2);
  CHECK(world.store.wanted()[0].to == key + 'z');
  CHECK(world.store.wanted()[0].records == 4);
  CHECK(world.store.wanted()[1].records == 0);
  world.store.end_fetches();
  world.timers.advance(Duration::zero());  // a repair is background work, and waits for its turn
  CHECK(world.take(ShardWorld::peer).size() == 2);
}

TEST_CASE("what has expired while its record was fetched is not served") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = record_of(key);
  world.store.set_cold(true);
  world.receive(ShardWorld::client,
                wire::encode(ShardWorld::put("a", "value"), {.request_id = 1, .deadline_ms = 50}));
  world.receive(ShardWorld::peer,
                wire::encode(write_of(world, key, record), {.request_id = 2, .deadline_ms = 50}));
  world.clock.time += 51ms;
  world.store.end_fetches();
  const auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::expired);
  CHECK(world.take(ShardWorld::peer).empty());
  CHECK(world.store.last() == LogPosition{});
  CHECK(world.shard.status().expired == 2);
}

TEST_CASE("what waits is answered by its deadline, even if the disk never answers") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = record_of(key);
  world.store.set_cold(true);
  world.receive(ShardWorld::client,
                wire::encode(ShardWorld::get("a"), {.request_id = 1, .deadline_ms = 50}));
  world.receive(ShardWorld::peer,
                wire::encode(write_of(world, key, record), {.request_id = 2, .deadline_ms = 50}));
  world.timers.advance(49ms);
  CHECK(world.take(ShardWorld::client).empty());
  CHECK(world.shard.status().operations == 0);
  CHECK(world.shard.status().parked == 2);
  world.timers.advance(1ms);
  const auto answers = world.take(ShardWorld::client);
  REQUIRE(answers.size() == 1);
  CHECK(ShardWorld::error(answers[0]) == ErrorCode::expired);
  CHECK(world.shard.status().parked == 0);
  CHECK(world.shard.status().expired == 2);
  world.store.end_fetches();
  CHECK(world.take(ShardWorld::client).empty());
  CHECK(world.take(ShardWorld::peer).empty());
  CHECK(world.store.last() == LogPosition{});
}

TEST_CASE("who has gone while a record was fetched is not served") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = record_of(key);
  world.store.set_cold(true);
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  world.hear(ShardWorld::peer, write_of(world, key, record));
  world.shard.on_closed(ShardWorld::client, {});
  world.shard.on_closed(ShardWorld::peer, {});
  world.store.end_fetches();
  CHECK(world.store.last() == LogPosition{});
  CHECK(world.shard.status().parked == 0);
}

TEST_CASE("without room for more that waits, clients and nodes hear of overload") {
  ShardWorld world(1);
  const Bytes key = world.key("a");
  const Bytes record = record_of(key);
  world.store.set_cold(true, 1);
  world.hear(ShardWorld::client, ShardWorld::get("a"), 1);
  world.hear(ShardWorld::client, ShardWorld::get("a"), 2);
  world.hear(ShardWorld::peer, write_of(world, key, record));
  for (const auto connection : {ShardWorld::client, ShardWorld::peer}) {
    const auto answers = world.take(connection);
    REQUIRE(answers.size() == 1);
    CHECK(ShardWorld::error(answers[0]) == ErrorCode::overloaded);
  }
  CHECK(world.shard.status().parked_refused == 2);
  world.store.end_fetches();
  CHECK(world.take(ShardWorld::client).size() == 1);
}

TEST_CASE("the bytes of what waits are bounded, but for the first") {
  MemoryStore store(16);
  store.set_cold(true);
  HandClock clock;
  HandTimers timers(clock);
  ParkedFrames parked(store, timers, clock);
  int served = 0;
  const auto serve = [&served](bool) { ++served; };
  CHECK(parked.park(one(limits::fetch_frame_bytes_a_shard + 1), serve));
  CHECK_FALSE(parked.park(one(1), serve));
  store.end_fetches();
  CHECK(parked.bytes() == 0);
  CHECK(parked.park(one(limits::fetch_frame_bytes_a_shard - 1), serve));
  CHECK(parked.park(one(1), serve));
  CHECK_FALSE(parked.park(one(1), serve));
  CHECK(parked.refused() == 2);
  store.end_fetches();
  CHECK(served == 3);
}

TEST_CASE("clients and background work leave room for what quorums wait for") {
  using Whose = ParkedFrames::Whose;
  MemoryStore store(16);
  store.set_cold(true);
  HandClock clock;
  HandTimers timers(clock);
  ParkedFrames parked(store, timers, clock);
  const auto fill = [&](Whose whose) {
    std::size_t taken = 0;
    while (parked.park(one(1, whose), [](bool) {})) ++taken;
    return taken;
  };
  CHECK(fill(Whose::clients) == limits::fetches_a_shard / 2);
  CHECK(fill(Whose::background) == limits::fetches_a_shard / 4);
  CHECK(fill(Whose::quorums) == limits::fetches_a_shard / 4);
  store.end_fetches();
  CHECK(fill(Whose::quorums) == limits::fetches_a_shard);
  store.end_fetches();
  CHECK(parked.park(one(limits::fetch_frame_bytes_a_shard / 2, Whose::clients), [](bool) {}));
  CHECK_FALSE(parked.park(one(1, Whose::clients), [](bool) {}));
  CHECK(parked.park(one(1, Whose::quorums), [](bool) {}));
  store.end_fetches();
  CHECK(parked.bytes() == 0);
}

TEST_CASE("a bucket with few waiting requests finds room beside a flood of another one") {
  MemoryStore store(16);
  store.set_cold(true, SIZE_MAX);
  HandClock clock;
  HandTimers timers(clock);
  ParkedFrames parked(store, timers, clock);
  const auto fill = [&](std::uint32_t bucket) {
    const Bytes key = encode_key({Token{1}, BucketId{bucket}, "k", {}}).value();
    std::size_t taken = 0;
    while (parked.park({.wanted = {{.key = key}}, .bytes = 100}, [](bool) {})) ++taken;
    return taken;
  };
  for (int round = 0; round < 2; ++round) {
    CHECK(fill(1) == limits::fetches_a_shard);
    CHECK(fill(2) == limits::fetch_reserve_requests);
    for (std::uint32_t bucket = 3; bucket < 100; ++bucket) fill(bucket);
    CHECK(parked.size() == limits::fetches_a_shard + limits::fetches_in_reserve);
    store.end_fetches();
  }
}

TEST_CASE("what is fetched for somebody who has ended is served to nobody") {
  MemoryStore store(16);
  store.set_cold(true);
  int served = 0;
  {
    HandClock clock;
    HandTimers timers(clock);
    ParkedFrames parked(store, timers, clock);
    CHECK(parked.park(one(1), [&served](bool) { ++served; }));
  }
  store.end_fetches();
  CHECK(served == 0);
}

TEST_CASE("the shard's own work goes on at once where it may not wait") {
  MemoryStore store(16);
  HandClock clock;
  HandTimers timers(clock);
  ParkedFrames parked(store, timers, clock);
  int done = 0;
  const auto then = [&done] { ++done; };
  const Wanted page = page_of(PartitionId{1}, 16, {}, 10, 1000, Detail::whole);
  CHECK(page.records == 11);
  CHECK(page.key < page.to);
  parked.when_at_hand(page, then);
  CHECK(done == 1);
  store.set_cold(true, 1);
  parked.when_at_hand(page, then);
  CHECK(done == 1);
  parked.when_at_hand(page, then);  // no more requests can wait, so this one runs at once
  CHECK(done == 2);
  store.end_fetches();
  CHECK(done == 3);
}
