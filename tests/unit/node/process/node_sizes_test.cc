#include "node/process/node_sizes.h"

#include <doctest/doctest.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/wire/batch.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::node_sizes_test {
namespace {

using namespace std::chrono_literals;
using Counts = std::array<std::uint64_t, 3>;  // led, free, writes

struct MeasuredWorld : ShardWorld {
  using ShardWorld::ShardWorld;

  void make_linearizable() {
    EpochContents contents = epoch->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
    shard.set_view(view());
  }
  void apply(service::LocalClient::Call call, const wire::Step& step = {}) {
    call.bucket = BucketId{1};
    call.partition_key = "a";
    call.function = "batch";
    call.arguments = wire::encode(wire::Batch{.steps = {step}});
    local->apply(std::move(call), [this](const Result<wire::ApplyReply>&) { ++answers; });
    finish();
  }
  void finish() {
    for (int round = 0; round < 4; ++round) {
      store.sync();
      timers.advance(1ms);
    }
  }
  PartitionId partition_of(std::string_view name) const { return scope(key(name)).partition; }
  Counts counts_of(std::string_view name) const {
    for (const RequestCounts& each : sum_of({measure(shard, true)}).request_counts) {
      if (each.partition == partition_of(name)) return {each.led, each.free, each.writes};
    }
    return {};
  }

  std::unique_ptr<service::LocalClient> local = shard.make_local_client("test", 77);
  int answers = 0;
};

}  // namespace

TEST_CASE("clients choose the coordinator in an eventual bucket, but forwarding nodes do not") {
  MeasuredWorld world(1);
  REQUIRE(world.partition_of("a") != world.partition_of("b"));
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  world.hear(ShardWorld::client, ShardWorld::get("a"));
  world.hear(ShardWorld::client, wire::Scan{.bucket = BucketId{1}, .partition_key = "a"});
  wire::Put forwarded = ShardWorld::put("b", "value", 2);
  forwarded.forwarded = true;
  world.hear(ShardWorld::peer, forwarded);
  world.finish();
  CHECK(world.counts_of("a") == Counts{0, 3, 1});
  CHECK(world.counts_of("b") == Counts{1, 0, 1});
  CHECK(measure(world.shard, true).request_counts.size() == 2);
  CHECK(measure(world.shard, false).request_counts.empty());
}

TEST_CASE("the first owner leads the calls of a register, except reads that a follower may serve") {
  MeasuredWorld world(1);
  world.make_linearizable();
  world.apply({}, {.action = wire::Action::put, .value = "value"});
  CHECK(world.counts_of("a") == Counts{1, 0, 1});
  world.apply({.only_reads = true});
  CHECK(world.counts_of("a") == Counts{2, 0, 1});
  world.apply({.only_reads = true, .is_plain_read = true});
  CHECK(world.counts_of("a") == Counts{2, 1, 1});
  world.apply({.only_reads = true, .until_revision = 1});
  CHECK(world.answers == 4);
  CHECK(world.counts_of("a") == Counts{2, 1, 1});
}

TEST_CASE("a request that this node forwards does not count here") {
  MeasuredWorld world(5);
  std::string name = "k";
  while (world.epoch->owns(node_id(1), world.partition_of(name))) name += 'k';
  world.hear(ShardWorld::client, ShardWorld::get(name));
  world.timers.advance(1min);
  CHECK(world.take(ShardWorld::client).size() == 1);
  CHECK(world.counts_of(name) == Counts{});
}

TEST_CASE("records that a node has not erased yet do not count if their partition has moved") {
  MeasuredWorld world(5);
  const auto store_where = [&world](bool is_held, std::size_t bytes) {
    std::string name = "k";
    while (world.epoch->holds(node_id(1), world.partition_of(name)) != is_held) name += 'k';
    Write write{.key = world.key(name), .new_leaf_hash = 1};
    write.value = Bytes(bytes - write.key.size(), 'v');
    REQUIRE(world.store.append({&write, 1}));
    return world.partition_of(name).value;
  };
  const std::uint32_t held = store_where(true, 1000);
  store_where(false, 50'000);
  const NodeSizes sizes = sum_of({measure(world.shard, true)});
  CHECK(sizes.partitions == std::vector{held});
  CHECK(sizes.partition_bytes == std::vector<std::uint64_t>{1000});
}

TEST_CASE("the request counters of all shards are sorted by partition") {
  const auto all = sum_of({{.request_counts = {{PartitionId{0}, 5}, {PartitionId{2}, 7}}},
                           {.request_counts = {{PartitionId{1}, 6}}}});
  REQUIRE(all.request_counts.size() == 3);
  for (std::size_t i = 0; i < 3; ++i) CHECK(all.request_counts[i].led == 5 + i);
}

}  // namespace coterie::node_sizes_test
