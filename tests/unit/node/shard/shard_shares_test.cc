#include <doctest/doctest.h>

#include <memory>

#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// A shard on which bucket 1 is heavy and bucket 2 is light.
struct BusyWorld : ShardWorld {
  static std::shared_ptr<const Epoch> two_buckets() {
    EpochContents contents = sample_epoch(1)->contents();
    contents.buckets.resize(1);
    contents.buckets.push_back(contents.buckets[0]);
    contents.buckets[1].id = BucketId{2};
    contents.buckets[1].name = "quiet";
    return std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  }

  BusyWorld() : ShardWorld(two_buckets()) {
    turns.event_time = 2ms;
    hear(client, quiet_get());
    for (int i = 0; i < 60; ++i) {
      hear(client, get("k"));
      clock.time += 1ms;
    }
    take(client);
  }
  static wire::Get quiet_get() { return {.key = {.bucket = BucketId{2}, .partition_key = "k"}}; }
};

}  // namespace

TEST_CASE("the requests of a heavy bucket wait, from clients and nodes, and others pass them") {
  BusyWorld world;
  const Bytes key = world.key("k");
  world.hear(world.client, ShardWorld::get("k"));
  world.hear(world.peer, wire::ReplicaRead{.scope = world.scope(key), .key = key});
  CHECK(world.take(world.client).empty());
  CHECK(world.take(world.peer).empty());
  world.hear(world.client, BusyWorld::quiet_get());
  CHECK(world.take(world.client).size() == 1);

  world.timers.advance(900ms);
  CHECK(ShardWorld::kind(world.take(world.peer).at(0)) == wire::Kind::replica_read_reply);
  CHECK(ShardWorld::kind(world.take(world.client).back()) == wire::Kind::get_reply);
  const auto held = world.shard.status().held_back;
  REQUIRE(held.size() == 1);
  CHECK(held[0].bucket == BucketId{1});
  CHECK(held[0].is_over_share);
}

TEST_CASE("a request whose deadline passes in the queue is answered, and not executed") {
  BusyWorld world;
  world.receive(world.client,
                wire::encode(ShardWorld::put("k", "v"), {.request_id = 8, .deadline_ms = 900}));
  world.clock.time += 1s;
  world.timers.advance(900ms);
  CHECK(ShardWorld::error(world.take(world.client).back()) == ErrorCode::expired);
  CHECK(world.shard.status().served.puts == 0);
}
