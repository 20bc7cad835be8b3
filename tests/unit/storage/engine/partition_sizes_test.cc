#include <doctest/doctest.h>

#include <map>

#include "storage/engine/size_limits.h"
#include "storage/engine/size_sample.h"
#include "storage/records/key.h"
#include "storage/runs/run_file.h"
#include "tests/unit/storage/rig.h"

namespace coterie::partition_sizes_test {
namespace {

using namespace std::chrono_literals;

/// A store on a table of runs, and a model of the bytes that its records take.
struct Sized : Rig {
  explicit Sized(bool has_value_files = true) {
    use_runs(1U << 20);
    options.values_directory = "shard-0/values";
    options.segment_bytes = 256U << 10;
    options.batch_writes = 1000;
    options.batch_bytes = 32U << 10;
    options.overlay_records = 5000;
    options.checkpoint_part = 1000;
    open();
    store->set_packing({.allows_value_files = has_value_files});
  }

  static Bytes key_of(std::uint32_t partition, std::uint64_t number, BytesView sort_key = {}) {
    const Token token{std::uint64_t{partition} << 60 | Random(number).next() >> 4};
    return *encode_key({token, BucketId{1}, std::to_string(number), sort_key});
  }
  void write(const Bytes& key, std::optional<std::string> value) {
    Write out{.key = key};
    if (value) out.value = record_bytes(key, ++version, *value);
    out.old_leaf_hash = stored_leaf_hash(key, store->get(Space::records, key).value());
    out.new_leaf_hash = stored_leaf_hash(key, out.value);
    model[key] = value ? runs::entry_bytes({key, *out.value}) : 0;
    if (value && value->size() >= 4096) model[key] = out.value->size() + 100;
    REQUIRE(store->append({&out, 1}));
    if (version % 100 == 0) settle();
  }
  /// Writes the records `from` to `to` of a partition. With 0 bytes, it erases them.
  void fill(std::uint32_t partition, std::uint64_t from, std::uint64_t to, std::size_t bytes) {
    for (std::uint64_t n = from; n < to; ++n) {
      write(key_of(partition, n), bytes == 0 ? std::nullopt : std::optional(noise(n, bytes)));
    }
  }
  /// Asks for the sizes, and gives the store the time to measure them.
  void measure(Duration after = limits::size_fresh_age) {
    timers.advance(after);
    (void)store->partition_bytes();
    for (int step = 0; step < 300; ++step) {
      settle();
      timers.advance(10ms);
    }
  }
  double reported(std::uint32_t partition) {
    for (const PartitionBytes& each : store->partition_bytes()) {
      if (each.partition.value == partition) return static_cast<double>(each.bytes);
    }
    return 0;
  }
  void check_sizes(double error = 0.05) {
    std::map<std::uint32_t, double> expected;
    for (const auto& [key, bytes] : model) {
      expected[static_cast<std::uint8_t>(key[0]) >> 4U] += static_cast<double>(bytes);
    }
    for (const auto& each : expected) {
      CAPTURE(each.first);
      CHECK(reported(each.first) >= each.second * (1 - error));
      CHECK(reported(each.first) <= each.second * (1 + error));
    }
  }
  /// Closes the store like an earlier release, which keeps no samples.
  void close_without_samples() {
    close();
    open();
    Write erasure{.space = Space::meta, .key = "store/sizes"};
    REQUIRE(store->append({&erasure, 1}));
    close();
  }
  void restart() {
    close_without_samples();
    open();
  }

  std::map<Bytes, std::uint64_t> model;
  std::uint64_t version = 0;
};

}  // namespace

TEST_CASE("a partition with few large values is larger than one with many small ones") {
  Sized rig;
  rig.fill(0, 0, 3000, 10);
  rig.fill(1, 0, 100, 1500);
  rig.fill(2, 0, 20, 100'000);
  // A sample would miss these two.
  rig.fill(3, 0, 3000, 10);
  rig.fill(3, 3000, 3002, 200'000);
  rig.check_sizes();
  rig.rest();
  rig.check_sizes();
  rig.restart();
  const auto data_bytes = static_cast<double>(rig.store->status().data_bytes());
  const auto sum = [&] {
    return rig.reported(0) + rig.reported(1) + rig.reported(2) + rig.reported(3);
  };
  CHECK(sum() == doctest::Approx(data_bytes).epsilon(0.01));
  rig.measure();
  rig.check_sizes();
  CHECK(sum() == doctest::Approx(data_bytes).epsilon(0.1));
}

TEST_CASE("the size of a partition follows overwrites and erasures") {
  Sized rig;
  for (std::uint32_t partition = 0; partition < 3; ++partition) rig.fill(partition, 0, 200, 20);
  for (std::uint32_t partition = 3; partition < 6; ++partition) rig.fill(partition, 0, 40, 20'000);
  rig.rest();
  SUBCASE("in the same run") {}
  SUBCASE("before the files of an earlier run are counted") {
    rig.restart();
  }
  SUBCASE("after they are counted") {
    rig.restart();
    rig.measure();
  }
  rig.fill(0, 0, 200, 900);
  rig.fill(1, 0, 150, 0);
  for (int round = 0; round < 5; ++round) rig.fill(2, 0, 3, 50'000);
  rig.fill(3, 0, 35, 20);
  rig.fill(4, 0, 40, 0);
  CHECK(rig.reported(4) == 0);
  rig.rest();
  rig.measure();
  rig.check_sizes();
  rig.fill(4, 0, 10, 300);
  rig.check_sizes();
  rig.store->request_sync();
  rig.settle();
  rig.kill();
  rig.open();
  rig.measure();
  rig.check_sizes();
}

TEST_CASE("a large value counts once, while it is overwritten and while a checkpoint moves it") {
  Sized rig;
  rig.fill(0, 0, 1, 10);
  for (int round = 0; round < 4; ++round) rig.fill(1, 0, 2, 20'000);
  rig.check_sizes();
  rig.settle();
  rig.timers.advance(2min);
  while (rig.commit.run() || rig.commit.tell() || rig.checkpoint.run() || rig.checkpoint.tell()) {
    rig.check_sizes();
  }
  CHECK(rig.store->status().value_bytes > 40'000);
}

TEST_CASE("a few changes of a partition show after some minutes") {
  Sized rig;
  rig.fill(0, 0, 400, 10);
  rig.measure();
  rig.fill(0, 0, 20, 3000);
  rig.timers.advance(limits::size_stale_age);
  rig.measure();
  rig.check_sizes();
}

TEST_CASE("a partition that is overwritten all the time is not read all the time") {
  Sized rig;
  rig.fill(0, 0, 500, 10);
  rig.fill(0, 0, 500, 100);
  rig.measure();
  const double before = rig.reported(0);
  rig.fill(0, 0, 500, 1000);
  rig.measure(limits::size_fresh_age / 2);
  CHECK(rig.reported(0) == before);
  rig.measure(limits::size_fresh_age / 2);
  rig.check_sizes();
}

TEST_CASE("the size of a partition counts a large register among small records") {
  Sized rig;
  rig.fill(0, 0, 6000, 10);
  for (std::uint64_t page = 0; page < 600; ++page)
    rig.write(Sized::key_of(0, 77, "page " + std::to_string(page)), noise(page, 1800));
  rig.fill(1, 0, 2000, 10);
  rig.rest();
  rig.restart();
  rig.measure();
  rig.check_sizes(0.1);
}

TEST_CASE("the size of a partition counts large values that lie in the table") {
  Sized rig(false);
  rig.fill(0, 0, 40, 60'000);
  rig.fill(1, 0, 400, 10);
  rig.rest();
  rig.check_sizes();
  rig.restart();
  rig.measure();
  rig.check_sizes();
}

TEST_CASE("the size of a partition is that of its compressed values") {
  Sized rig;
  rig.store->set_packing({.compression_of = [](Space, BytesView) { return Compression::zstd; }});
  for (std::uint64_t n = 0; n < 20; ++n) rig.write(Sized::key_of(0, n), std::string(50'000, 'x'));
  rig.fill(1, 0, 20, 50'000);
  CHECK(rig.reported(0) < rig.reported(1) / 50);
  rig.restart();
  rig.measure();
  CHECK(rig.reported(0) < rig.reported(1) / 50);
  CHECK(rig.reported(1) == doctest::Approx(1e6).epsilon(0.05));
}

TEST_CASE("the size of a partition stays when a new key rewrites and moves its values") {
  Sized rig;
  rig.fill(0, 0, 60, 20'000);
  rig.fill(1, 0, 200, 1000);
  rig.close();
  rig.options.encryption.keys = {SecretKey{1}};
  rig.open();
  (void)rig.store->partition_bytes();
  rig.rest();
  REQUIRE(rig.store->status().encryption == Encryption::on);
  rig.check_sizes(0.1);
}

TEST_CASE("with cold data, a fetch thread reads the sample of a partition first") {
  Sized rig;
  rig.fill(0, 0, 100, 10);
  rig.fill(1, 0, 100, 1500);
  rig.close_without_samples();
  WorkerByHand readers;
  std::uint64_t faults = 0;
  PrefetchPool pool(
      {.table = rig.memory_table, .worker = readers, .clock = rig.timers, .faults = [&faults] {
         return ++faults;
       }});
  rig.pages = &pool;
  rig.open();
  pool.look();
  rig.measure();
  CHECK(pool.fetching() > 0);
  CHECK(rig.reported(0) == rig.reported(1));
  for (int step = 0; step < 1000; ++step) {
    while (readers.run()) readers.tell();
    rig.timers.advance(10ms);
  }
  rig.check_sizes();
  rig.close();
}

TEST_CASE("a sample of sizes is bounded, and its leaves stand for all records") {
  PartitionTree tree(PartitionId{0}, 1, 4);
  for (std::size_t leaf = 0; leaf < tree.leaves(); ++leaf) {
    tree.restore_leaf(leaf, {.records = leaf % 500 == 7 ? 300 + leaf : leaf % 100});
  }
  std::uint64_t read = 0;
  double weight = 0;
  for (const SampledLeaf& leaf : sample_leaves(tree)) {
    read += std::min(leaf.records, limits::size_leaf_records);
    weight += leaf.weight;
  }
  CHECK(read <
        2 * limits::size_sample_records + limits::size_sample_places * limits::size_leaf_records);
  CHECK(weight == doctest::Approx(static_cast<double>(tree.root().records)).epsilon(0.01));
}

}  // namespace coterie::partition_sizes_test
