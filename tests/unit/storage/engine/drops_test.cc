#include <doctest/doctest.h>

#include <algorithm>
#include <list>
#include <map>

#include "storage/store_snapshot.h"
#include "tests/unit/storage/rig.h"

namespace coterie::drops_test {
namespace {

using Records = std::map<Bytes, Bytes>;

PartitionId partition_of(std::uint64_t number) {
  return partition_of_key(record_key(number), rig_partitions);
}

/// Writes records, drops partitions, runs the store's work in a random order, and crashes at any
/// step. Like a node, it notes each drop in the log, and repeats it after a crash.
class DropTrial {
 public:
  explicit DropTrial(std::uint64_t seed) : random_(seed) {
    rig_.options.overlay_age = std::chrono::seconds(2);
    rig_.options.checkpoint_part = 1 + random_.below(6);
    if (seed % 2 != 0) rig_.use_runs(3000);
    if (seed % 3 == 0) rig_.options.encryption.keys = {{1}};
    rig_.open_for_values();
  }

  void step() {
    const std::uint64_t draw = random_.below(400);
    if (draw < 100) return write();
    if (draw < 170) return (void)(rig_.commit.run(), rig_.commit.tell());
    if (draw < 260) return (void)rig_.checkpoint.run();
    if (draw < 350) return (void)rig_.checkpoint.tell();
    if (draw < 352) return fill_or_free_table();
    if (draw < 385) return rig_.timers.advance(std::chrono::milliseconds(random_.below(200)));
    if (draw < 390) return drop({static_cast<std::uint32_t>(random_.below(rig_partitions))});
    if (draw < 395) return compare();
    if (draw < 396) return (void)kept_.emplace_back(rig_.store->snapshot().value(), records());
    if (draw < 399) return compare_snapshot();
    crash();
  }

  void finish() {
    kept_.clear();
    rig_.memory_table.set_capacity(UINT64_MAX);
    rig_.rest();
    for (PartitionId at; at.value < rig_partitions; ++at.value) drop(at);
    for (std::uint64_t n = 0; n < 150; ++n) note("filler", noise(n, 2000));
    rig_.rest();
    rig_.close();
    rig_.open_for_values();
    CHECK(records().empty());
    CHECK(everything(*rig_.store, Space::trees).empty());
    CHECK(rig_.store->status().value_bytes == 0);
    CHECK(rig_.disk.used_bytes(rig_.options.values_directory) == 0);
  }

 private:
  /// A put, an erasure, or the drop of the partition `number`.
  struct Step {
    LogPosition position;
    std::uint64_t number = 0;
    std::optional<Bytes> record = {};
    bool is_drop = false;
  };

  [[nodiscard]] Records records() const { return everything(*rig_.store, Space::records); }
  [[nodiscard]] static Bytes flag_of(PartitionId at) { return "d" + std::to_string(at.value); }
  [[nodiscard]] bool is_flagged(PartitionId at) const {
    return rig_.store->get(Space::meta, flag_of(at))->has_value();
  }

  LogPosition note(Bytes key, std::optional<Bytes> value) {
    Write write{.space = Space::meta, .key = std::move(key), .value = std::move(value)};
    write.frees_room = true;
    return rig_.store->append({&write, 1}).value();
  }

  void fill_or_free_table() {
    MemoryTable& table = rig_.memory_table;
    table.set_capacity(random_.chance(0.4) ? table.used_bytes() : UINT64_MAX);
  }

  void write() {
    const std::uint64_t number = random_.below(150);
    const PartitionId partition = partition_of(number);
    const std::string value = noise(random_.next(), random_.below(random_.chance(0.2) ? 9000 : 90));
    Write write = record_write(
        *rig_.store, number,
        random_.chance(0.15) ? std::nullopt : std::optional(std::pair(++version_, value)));
    if (rig_.store->is_dropping(partition)) {
      CHECK(value_at(*rig_.store, number) == "absent");
      CHECK(rig_.store->append({&write, 1}).error().code == ErrorCode::unavailable);
      return;
    }
    if (is_flagged(partition)) note(flag_of(partition), std::nullopt);
    const std::optional<Bytes> record = write.value;
    const auto position = rig_.store->append({&write, 1});
    REQUIRE((position || position.error().code == ErrorCode::read_only));
    if (position) steps_.push_back({.position = *position, .number = number, .record = record});
    rig_.store->request_sync();
  }

  void drop(PartitionId partition) {
    steps_.push_back({note(flag_of(partition), "x"), partition.value, {}, true});
    REQUIRE(rig_.store->drop(partition));
  }

  void compare() const {
    Records expected;
    for (const Step& step : steps_) {
      const Bytes key = record_key(step.number);
      if (step.is_drop) {
        std::erase_if(expected, [&](const auto& one) {
          return partition_of_key(one.first, rig_partitions).value == step.number;
        });
      } else {
        step.record ? (void)(expected[key] = *step.record) : (void)expected.erase(key);
      }
    }
    REQUIRE((records() == expected));
    check_skim_back(*rig_.store, Space::records);
    check_trees(*rig_.store);
    const ShardCounts& counts = *rig_.store->counts();
    if (!counts.wants_recount()) CHECK(counts.total(BucketId{1}, 0).records == expected.size());
  }

  void compare_snapshot() {
    if (kept_.empty()) return;
    const auto is_ready = kept_.front().first->prepare();
    if (!is_ready) {
      CHECK(is_ready.error().message.contains("full"));
      return kept_.pop_front();
    }
    if (!*is_ready) return;
    Records seen;
    REQUIRE(kept_.front().first->scan(
        {}, {}, [&](BytesView key, BytesView value) { return seen.emplace(key, value).second; }));
    CHECK((seen == kept_.front().second));
    kept_.pop_front();
  }

  void crash() {
    kept_.clear();
    rig_.lose_power(random_, random_.chance(0.5) ? 0 : 0.5);
    rig_.open_for_values();
    std::erase_if(steps_, [&](const Step& step) { return step.position > rig_.store->last(); });
    for (PartitionId at; at.value < rig_partitions; ++at.value) {
      const PartitionTree* tree = rig_.store->tree(at);
      if (is_flagged(at) && tree != nullptr && tree->root().records > 0) drop(at);
    }
    compare();
  }

  Rig rig_;
  Random random_;
  std::uint64_t version_ = 0;
  std::vector<Step> steps_;
  std::list<std::pair<std::shared_ptr<StoreSnapshot>, Records>> kept_;
};

/// A store with 4,000 records of 300 bytes in its table.
struct Loaded : Rig {
  Loaded() {
    use_runs(200'000);
    options.segment_bytes = 64U << 10;
    options.overlay_records = 500;
    options.checkpoint_part = 100;
    open();
    for (std::uint64_t n = 0; n < 4000; ++n) put_synced(n, 1, noise(n, 300));
    rest();
  }

  void drop_a_quarter() {
    for (PartitionId at; at.value < rig_partitions; at.value += 4) REQUIRE(store->drop(at));
  }
  [[nodiscard]] double bytes_a_record() const {
    const StoreStatus status = store->status();
    return static_cast<double>(status.file_bytes) / static_cast<double>(status.records);
  }
};

}  // namespace

TEST_CASE("a dropped partition stays empty through writes, merges, snapshots and crashes") {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    CAPTURE(seed);
    DropTrial trial(seed);
    for (int step = 0; step < 4000; ++step) trial.step();
    trial.finish();
  }
}

TEST_CASE("dropped partitions give their space back") {
  Loaded rig;
  const double before = rig.bytes_a_record();
  SUBCASE("on a disk that is nine tenths full") {
    rig.disk.set_capacity(rig.disk.used_bytes("") * 10 / 9 + limits::small_files_bytes);
    rig.drop_a_quarter();
  }
  SUBCASE("if the store restarts before it has rewritten its files") {
    rig.drop_a_quarter();
    rig.settle();
    REQUIRE(rig.bytes_a_record() > 1.2 * before);
    rig.close();
    rig.open();
  }
  rig.rest();
  CHECK(rig.store->status().table_trouble == "");
  CHECK(rig.store->status().records < 3200);
  CHECK(rig.bytes_a_record() < 1.07 * before);
  check_trees(*rig.store);
}

TEST_CASE("a drop writes nothing for each record") {
  Loaded rig;
  const auto file_bytes = [&rig] {
    return runs::sizes_of(rig.run_table->version()->runs(Space::records)).file_bytes;
  };
  const std::uint64_t before = file_bytes();
  const LogPosition last = rig.store->last();
  REQUIRE(rig.store->drop(PartitionId{3}));
  rig.settle();
  CHECK_FALSE(rig.store->is_dropping(PartitionId{3}));
  CHECK(rig.store->last().value == last.value + 1);
  CHECK(file_bytes() <= before);
}

TEST_CASE("a drop makes room for the checkpoint that it waits for") {
  Rig rig;
  rig.options.overlay_records = 1000;
  rig.open();
  for (std::uint64_t n = 0; n < 400; ++n) rig.put_synced(n, 1);
  rig.rest();
  for (std::uint64_t n = 400; n < 450; ++n) rig.put_synced(n, 1);
  rig.memory_table.set_capacity(rig.memory_table.used_bytes());
  rig.rest();
  REQUIRE(rig.store->status().overlay_records > 0);
  for (PartitionId at; at.value < rig_partitions; at.value += 2) REQUIRE(rig.store->drop(at));
  const Records left = everything(*rig.store, Space::records);
  rig.rest();
  CHECK_FALSE(rig.store->is_dropping(PartitionId{0}));
  rig.kill();
  rig.open();
  CHECK((everything(*rig.store, Space::records) == left));
  check_trees(*rig.store);
}

TEST_CASE("a drop for which the log had no room ends without a further write") {
  Rig rig;
  rig.options.overlay_records = 1000;
  rig.open();
  rig.disk.set_capacity(0);
  for (std::uint64_t n = 0; n < 200; ++n) rig.put(n, 1, noise(n, 100));
  REQUIRE(rig.store->drop(PartitionId{0}));
  for (int second = 0; second < 5 && rig.store->status().overlay_records > 0; ++second) {
    rig.settle();
    rig.timers.advance(rig.options.full_retry);
  }
  REQUIRE(rig.store->status().overlay_records == 0);
  REQUIRE(rig.store->is_dropping(PartitionId{0}));
  rig.disk.set_capacity(UINT64_MAX);
  rig.rest();
  CHECK_FALSE(rig.store->is_dropping(PartitionId{0}));
}

TEST_CASE("the pages of a walk end among erased records, and miss no living one") {
  Rig rig;
  rig.use_runs(1U << 20);
  rig.options.segment_bytes = 1U << 20;
  rig.options.overlay_records = 100'000;
  rig.options.checkpoint_part = 100'000;
  rig.open();
  constexpr std::uint64_t records = 3 * limits::walk_page_entries;
  for (std::uint64_t n = 0; n < records; ++n) rig.put(n, 1);
  // Beside these, the erased records are too small a share to cause a merge.
  for (std::uint64_t n = 0; n < records; n += 100) rig.put(n, 2, noise(n, 50'000));
  rig.rest();
  for (std::uint64_t n = 0; n < records; ++n) {
    if (n % 100 != 0) rig.erase(n);
  }
  std::size_t expected_pages = 3;
  SUBCASE("the erasures are in the overlay") {}
  SUBCASE("the erasures are markers of the table") {
    rig.rest();
    expected_pages = 6;
  }
  // These lie only in the overlay.
  for (std::uint64_t n = records; n < records + 50; ++n) rig.put(n, 1);
  Records seen;
  std::size_t pages = 0;
  for (Wanted page{.records = limits::scan_page_records}; pages == 0 || !page.key.empty();
       ++pages) {
    page.key = walk_page(*rig.store, page, [&](BytesView key, BytesView value) {
                 CHECK(seen.emplace(key, value).second);
                 return Visit::go_on;
               }).value();
  }
  CHECK(pages == expected_pages);
  CHECK((seen == everything(*rig.store, Space::records)));
}

}  // namespace coterie::drops_test
