#include "node/service/tenants/rate_limits.h"

#include <doctest/doctest.h>

#include <memory>

#include "tests/unit/node/shard/shard_world.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

std::shared_ptr<const Epoch> with_max_rate(std::uint64_t requests, std::uint64_t bytes) {
  EpochContents contents = sample_epoch(1)->contents();
  contents.buckets[0].max_requests_per_second = requests;
  contents.buckets[0].max_bytes_per_second = bytes;
  return std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
}

/// Sends a get each millisecond for ten seconds. Returns how many were served.
int served_gets(ShardWorld& world, ConnectionId connection) {
  int served = 0;
  for (int i = 0; i < 10'000; ++i) {
    world.hear(connection, ShardWorld::get("k"));
    world.timers.advance(1ms);
    served += ShardWorld::error(world.take(connection).at(0)) ? 0 : 1;
  }
  return served;
}

}  // namespace

TEST_CASE("a bucket gets the requests of its rate limit, and a refusal says how long to wait") {
  ShardWorld world(with_max_rate(100, 0));
  const int served = served_gets(world, world.client);
  CHECK(served >= 1000);
  CHECK(served <= 1100);
  for (int i = 0; i < 3; ++i) world.hear(world.client, ShardWorld::get("k"));
  const Bytes body = world.take(world.client).back().substr(wire::header_bytes);
  const Error error = wire::to_error(wire::decode<wire::ErrorReply>(body).value());
  CHECK(error.reason == ErrorReason::rate_limited);
  world.timers.advance(std::chrono::milliseconds(error.retry_after_ms));
  world.hear(world.client, ShardWorld::get("k"));
  CHECK(!ShardWorld::error(world.take(world.client).at(0)));
  CHECK(world.shard.status().held_back.at(0).is_over_rate);
  world.timers.advance(11s);
  CHECK(!world.shard.status().held_back.at(0).is_over_rate);
}

TEST_CASE("the time to wait counts on the larger grant that a shard in debt is about to get") {
  EpochContents contents = sample_epoch(3)->contents();
  contents.buckets[0].max_bytes_per_second = 10'000;
  ShardWorld world(std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value()));
  world.hear(world.client, ShardWorld::put("k", Bytes(100'000, 'v')));
  (void)world.take(world.client);
  world.hear(world.client, ShardWorld::get("k"));
  const Bytes body = world.take(world.client).back().substr(wire::header_bytes);
  const Error error = wire::to_error(wire::decode<wire::ErrorReply>(body).value());
  CHECK(error.reason == ErrorReason::rate_limited);
  CHECK(error.retry_after_ms >= 9'000);
  CHECK(error.retry_after_ms <= 11'000);
}

TEST_CASE("the bytes of answers count towards a rate limit, and a larger value still passes") {
  ShardWorld world(with_max_rate(0, 10'000));
  world.hear(world.client, ShardWorld::put("k", Bytes(20'000, 'v')));
  world.store.sync();
  CHECK(!ShardWorld::error(world.take(world.client).at(0)));
  CHECK(served_gets(world, world.client) == 5);
}

TEST_CASE("a request that another node has passed on is not counted a second time") {
  ShardWorld world(with_max_rate(1, 0));
  CHECK(served_gets(world, world.peer) == 10'000);
}

TEST_CASE("a rate limit is divided by what the shards need") {
  const auto epoch = with_max_rate(100, 0);
  const BucketId bucket = epoch->buckets()[0].id;
  tenants::RateGrants grants;
  Instant now;
  const auto ask = [&](BytesView shard, double demand) {
    const auto demands = tenants::decode_rates(tenants::encode_rates({{bucket, {demand, 0}}}));
    return grants.grant(shard, {demands.value(), now + 1s}, *epoch, now).at(bucket)[0];
  };
  CHECK(ask("a", 10) == 100);
  CHECK(ask("b", 30) == 60);
  CHECK(ask("c", 100) == 60);
  CHECK(ask("b", 100) == 45);
  CHECK(ask("a", 10) == 10);
  now += 2s;
  CHECK(ask("c", 100) == 100);
  CHECK(!tenants::decode_rates("short"));
}
