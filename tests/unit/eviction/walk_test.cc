#include "node/eviction/walk.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/eviction/limits.h"
#include "storage/records/record.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::eviction::walk_test {
namespace {

Bytes key_of(std::uint64_t token) {
  return *encode_key(
      {.token = Token{token}, .bucket = BucketId{1}, .partition_key = "k", .sort_key = {}});
}

/// Partition 0 has the keys 0 to 99.
struct Walking : ShardWorld, Walk::Visitor {
  Walking() {
    for (std::uint64_t token = 0; token < 100; ++token) {
      const Bytes at = key_of(token);
      Write write{.key = at, .value = encode_record(at, Record{})};
      REQUIRE(store.append(std::span(&write, 1)));
    }
    walk.set_partitions({PartitionId{0}});
  }
  /// Walks in steps that end within the ranges. Returns the tokens of the visited keys.
  std::vector<std::uint64_t> run() {
    for (int step = 0; step < 100 && !is_left; ++step) walk.step(3);
    CHECK(is_left);
    return visited;
  }

  bool enter(PartitionId partition) override {
    ++tried;
    return enters && partition.value == 0;
  }
  std::size_t tries_a_step() const override { return 2; }
  std::optional<std::vector<KeyRange>> ranges(PartitionId /*partition*/) override { return wanted; }
  bool visit(PartitionId /*partition*/, BytesView at, BytesView /*record*/) override {
    visited.push_back(decode_key(at)->token.value);
    return true;
  }
  void leave(PartitionId /*partition*/, bool is_whole) override { is_left = is_whole; }

  std::optional<std::vector<KeyRange>> wanted;
  std::vector<std::uint64_t> visited;
  bool enters = true;
  int tried = 0;
  bool is_left = false;
  Walk walk{shard, *this};
};

TEST_CASE_FIXTURE(Walking, "a walk reads the whole partition by default") {
  CHECK(run().size() == 100);
}

TEST_CASE_FIXTURE(Walking, "a walk reads only the ranges that its visitor names") {
  wanted = std::vector<KeyRange>{{key_of(5), key_of(10)}, {key_of(50), key_of(52)}};
  CHECK(run() == std::vector<std::uint64_t>{5, 6, 7, 8, 9, 50, 51});
}

TEST_CASE_FIXTURE(Walking, "a walk without ranges ends at once") {
  wanted.emplace();
  CHECK(run().empty());
}

TEST_CASE_FIXTURE(Walking, "a search does not pause if one step can try all partitions") {
  walk.set_partitions({PartitionId{0}, PartitionId{1}});
  wanted.emplace();
  for (int step = 0; step < 4; ++step) walk.step(3);
  const int before = tried;
  walk.set_partitions({PartitionId{2}, PartitionId{3}});
  walk.step(3);
  CHECK(tried == before + 2);
}

TEST_CASE_FIXTURE(Walking, "a search for work takes several steps, and then pauses") {
  walk.set_partitions({PartitionId{0}, PartitionId{1}, PartitionId{2}});
  enters = false;
  walk.step(3);
  CHECK((tried == 2 && walk.is_searching()));
  walk.step(3);
  walk.step(3);
  CHECK((tried == 3 && !walk.is_searching()));
  timers.advance(limits::eviction_idle_step);
  enters = true;
  CHECK(run().size() == 100);
}

}  // namespace
}  // namespace coterie::eviction::walk_test
