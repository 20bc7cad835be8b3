#include <doctest/doctest.h>

#include "tests/unit/storage/rig.h"

// Tests of how a LogStore opens: which log it accepts, what it refuses, and which damage it
// reports.

namespace coterie {

TEST_CASE("few partitions: an overlay is full before all that one commit takes is too much") {
  Rig rig;
  rig.options.overlay_records = limits::overlay_records;
  rig.options.shards = rig_partitions / 2;
  rig.open();
  constexpr std::uint64_t bound = 2 * limits::overlay_partition_records;
  const auto append = [&](std::uint64_t number) {
    Write write{.space = Space::meta, .key = "k" + std::to_string(number), .value = "v"};
    REQUIRE(rig.store->append({&write, 1}));
  };
  // The first overlay is full. It stays in memory, because no checkpoint runs here.
  for (std::uint64_t i = 0; i < 2 * bound - 1; ++i) append(i);
  CHECK(rig.store->backlog() == Backlog::none);
  append(2 * bound);
  CHECK(rig.store->backlog() == Backlog::clients_wait);
}

TEST_CASE("damage that a build before this one noted ends, too") {
  Rig rig;
  rig.open();
  rig.close();
  const Bytes key("store/damaged/\0\0\0\3", 18);
  const Table::Entry entry{.space = Space::meta, .key = key, .value = "why"};
  REQUIRE(rig.memory_table.commit({&entry, 1}, std::nullopt));
  rig.open();
  CHECK(rig.store->status().damaged == std::vector{PartitionId{3}});
  REQUIRE(rig.store->clear_damage(PartitionId{3}));
  rig.close();
  rig.open();
  CHECK(rig.store->status().damaged.empty());
}

TEST_CASE("a start that fails midway leaves a log that is known again") {
  for (const std::uint64_t writes : {1U, 20U, 60U, 200U}) {
    Rig rig;
    rig.options.overlay_records = 1000;
    rig.open();
    for (std::uint64_t i = 1; i <= writes; ++i) rig.put_synced(i, i);
    const auto contents = rig.disk.contents();
    rig.close();  // close() moves everything to the table
    // With the old log files, this looks as if the process was killed after the checkpoint, but
    // before the segments were used again.
    rig.disk.set_contents(contents);
    for (int start = 0; start < 3; ++start) {
      rig.disk.set_write_fails(true);
      CHECK(!rig.try_open());
      rig.disk.set_write_fails(false);
    }
    rig.open();
    CHECK(rig.store->status().damaged.empty());
    CHECK(rig.store->last().value == writes);
    CHECK(everything(*rig.store, Space::records).size() == writes);
  }
}

TEST_CASE("what a recycled segment held before is not replayed") {
  Rig rig;
  rig.options.segment_bytes = 1024;
  rig.open();
  std::uint64_t version = 0;
  const auto fill = [&](std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) rig.put_synced(version % 5, version + 1), ++version;
  };
  const auto checkpoint = [&]() {
    rig.timers.advance(rig.options.overlay_age);
    rig.settle();
  };
  fill(40);
  checkpoint();
  const auto files = rig.disk.contents().size();
  for (int round = 0; round < 20; ++round) {
    fill(1 + static_cast<std::uint64_t>(round) % 7);
    if (round % 3 == 0) checkpoint();
    const auto expected = everything(*rig.store, Space::records);
    const auto last = rig.store->last();
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records) == expected);
    CHECK(rig.store->last() == last);
    CHECK(rig.store->status().damaged.empty());
    for (const auto& [name, bytes] : rig.disk.contents()) CHECK(bytes.size() == 1024);
  }
  CHECK(rig.disk.contents().size() <= files + 2);
}

TEST_CASE("a log made by one who has lost all begins with all its partitions damaged") {
  Rig rig;
  rig.options.has_lost_all = true;
  rig.options.shard = ShardIndex{1};
  rig.options.shards = 2;
  rig.open();
  const auto id = rig.store->log_id();
  for (int run = 0; run < 2; ++run) {
    const auto damaged = rig.store->status().damaged;
    REQUIRE(damaged.size() == rig_partitions / 2);
    for (const auto partition : damaged) CHECK(partition.value % 2 == 1);
    rig.kill();
    rig.open();
  }
  REQUIRE(rig.store->clear_damage(PartitionId{3}));
  rig.store->request_sync();
  rig.settle();
  rig.kill();
  rig.open();  // the cleared partition must not be reported again
  CHECK(rig.store->status().damaged.size() == rig_partitions / 2 - 1);
  CHECK(rig.store->log_id() == id);
}

}  // namespace coterie
