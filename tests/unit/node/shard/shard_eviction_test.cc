#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <utility>

#include "base/wire/batch.h"
#include "tests/unit/node/noted_evictions.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_eviction_test {

/// A single node with a linearizable bucket that evicts.
struct Cache : ShardWorld {
  Cache() : ShardWorld(1) {
    EpochContents contents = epoch->contents();
    contents.buckets[0].kind = BucketKind::linearizable;
    contents.buckets[0].max_bytes = 1'000'000;
    contents.buckets[0].eviction = Eviction::lru;
    contents.has_transactions = contents.has_large_changes = true;
    epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
    shard.set_view(view());
    shard.set_evictions(evictions);
  }
  /// Puts a value at the home, and runs `other` on a second register. Returns with the answer.
  void transact(const wire::Step& other) {
    const wire::Step put{.action = wire::Action::put, .value = "home's value"};
    const wire::Transact both{.partition_keys = {"home", "other"},
                              .batch = {.steps = {put, other}}};
    local->apply({.bucket = BucketId{1},
                  .partition_key = "home",
                  .function = wire::transact_function,
                  .arguments = wire::encode(both),
                  .transaction_keys = 2},
                 [this](const Result<wire::ApplyReply>& reply) { is_done = reply.has_value(); });
    for (int i = 0; i < 100 && !is_done; ++i) turn();
    REQUIRE(is_done);
  }
  void turn() {
    store.sync();
    timers.advance(std::chrono::milliseconds(1));
  }

  service::NotedEvictions evictions;
  std::unique_ptr<service::LocalClient> local = shard.make_local_client("test", 1);
  bool is_done = false;
};

TEST_CASE_FIXTURE(Cache, "an answered transaction keeps its room until its writes are stored") {
  transact({.action = wire::Action::put, .value = Bytes(1000, 'v')});
  CHECK(evictions.held_bytes > 1000);
  for (int i = 0; i < 100; ++i) turn();
  CHECK(evictions.held_bytes == 0);
}

TEST_CASE_FIXTURE(Cache, "a transaction keeps no room for a register that it has only read") {
  transact({.action = wire::Action::read});
  CHECK(evictions.held_bytes == 0);
}

}  // namespace coterie::shard_eviction_test
