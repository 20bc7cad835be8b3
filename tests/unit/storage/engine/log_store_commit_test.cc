#include <doctest/doctest.h>

#include <chrono>
#include <string>

#include "base/limits.h"
#include "tests/unit/storage/rig.h"

namespace coterie {

TEST_CASE("the next sync waits on the commit thread, and takes what is written when it begins") {
  Rig rig;
  rig.open();
  const auto put_and_flush = [&](std::uint64_t number) {
    rig.put(number, number);
    rig.store->request_sync();
    rig.store->flush();
  };
  put_and_flush(1);
  put_and_flush(2);  // the first sync has not begun yet, so it covers this put, too
  CHECK(rig.commit.run());
  CHECK(!rig.commit.run());
  for (std::uint64_t i = 3; i <= 5; ++i) put_and_flush(i);
  CHECK(rig.store->written().value == 5);
  CHECK(rig.commit.run());  // the second sync begins before the first one is reported
  CHECK(!rig.commit.run());
  rig.store->flush();
  CHECK(!rig.commit.run());
  CHECK(rig.commit.tell());
  CHECK(rig.store->synced().value == 2);
  CHECK(rig.commit.tell());
  CHECK(rig.store->synced().value == 5);
  CHECK(rig.store->status().syncs == 2);
  CHECK(!rig.commit.run());

  // A batch holds at most batch_writes writes. It is written when it is full.
  for (std::uint64_t i = 0; i < 20; ++i) rig.put(i, 10 + i);
  CHECK(rig.store->written().value == 5 + 2 * rig.options.batch_writes);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.store->synced().value == 25);
  CHECK(rig.store->status().syncs == 3);
}

TEST_CASE("after a sync that failed none is tried, whatever waited for its turn") {
  Rig rig;
  rig.open();
  rig.put(1, 1);
  rig.store->request_sync();
  rig.store->flush();
  rig.disk.set_sync_fails(true);
  CHECK(rig.commit.run());
  // After a failed sync the kernel drops the data, and the next sync succeeds without it.
  rig.disk.set_sync_fails(false);
  rig.put(2, 2);
  rig.store->request_sync();
  rig.store->flush();
  rig.settle();
  CHECK(rig.store->synced().value == 0);
  CHECK(rig.store->status().state == StoreState::stopped);
}

TEST_CASE("a restart after a failed sync leaves no hole for a power loss to open") {
  Rig rig;
  rig.open();
  rig.put_synced(1, 1);
  rig.disk.set_sync_fails(true);
  for (unsigned version = 2; version < 20; ++version) rig.put(2, version);
  rig.store->request_sync();
  rig.settle();
  rig.kill();
  rig.disk.set_sync_fails(false);
  SUBCASE("with room") {
    rig.open();
  }
  SUBCASE("on a full disk that cannot even overwrite") {
    rig.disk.set_reserves_nothing(true);
    rig.open();
    rig.disk.set_reserves_nothing(false);
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
  }
  rig.put_synced(3, 3);
  Random random(1);
  rig.lose_power(random, 0);
  rig.open();
  CHECK(rig.store->status().damaged.empty());
  for (const auto number : {1U, 2U, 3U}) CHECK(value_at(*rig.store, number) == "value");
}

TEST_CASE("after a failed sync, the log's end is written again as soon as there is room") {
  Rig rig;
  rig.open();
  rig.put_synced(1, 1);
  rig.disk.set_sync_fails(true);
  rig.put(2, 1);
  rig.store->request_sync();
  rig.settle();
  rig.kill();
  rig.disk.set_sync_fails(false);
  rig.disk.set_reserves_nothing(true);
  rig.open();
  CHECK(rig.state() == StoreState::read_only);
  CHECK(value_at(*rig.store, 2) == "value");
  rig.disk.set_reserves_nothing(false);
  // No write follows, and no checkpoint saves the record.
  rig.timers.advance(rig.options.full_retry);
  while (rig.commit.run()) continue;
  Random random(1);
  rig.lose_power(random, 0);
  rig.open();
  CHECK(value_at(*rig.store, 2) == "value");
}

TEST_CASE("a segment that was only reserved is written through before it is used") {
  Rig rig;
  rig.options.fill_bytes = rig.options.segment_bytes / 4;
  std::size_t writes = 0;
  rig.open();
  rig.settle();
  rig.disk.set_on_write([&]() { ++writes; });
  for (int piece = 0; piece < 3; ++piece) {
    rig.timers.advance(rig.options.fill_pause);
    CHECK(rig.commit.run());
    CHECK(rig.commit.tell());
    CHECK(writes == static_cast<std::size_t>(piece) + 1);
  }
  const auto before = rig.disk.contents();
  rig.disk.set_write_fails(true);
  rig.timers.advance(rig.options.fill_pause);
  rig.settle();
  CHECK(rig.disk.contents().size() == before.size() - 1);
  CHECK(rig.store->status().state == StoreState::read_only);
  rig.disk.set_write_fails(false);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.store->status().state == StoreState::healthy);
  writes = 0;
  for (int piece = 0; piece < 9; ++piece) {
    rig.timers.advance(rig.options.fill_pause);
    rig.settle();
  }
  CHECK(writes == 4);
  CHECK(rig.disk.contents().size() == before.size());
}

TEST_CASE("a log that rests is synced once more, and then left alone") {
  Rig rig;
  rig.open();
  rig.put_synced(1, 1);
  std::size_t writes = 0;
  rig.disk.set_on_write([&]() { ++writes; });
  for (int i = 0; i < 3; ++i) {
    rig.timers.advance(rig.options.interval_sync);
    rig.settle();
  }
  rig.disk.set_on_write({});
  CHECK(writes == 1 + 1);  // one write to the log, and one that fills the spare segment with zeros
  CHECK(rig.store->status().syncs == 2);
  CHECK(rig.store->last().value == 1);
  Random random(1);
  rig.lose_power(random, 0.0);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 1);
  CHECK(rig.store->status().damaged.empty());
  CHECK(rig.put_synced(2, 2).value == 2);
}

TEST_CASE("while writes block, the commit thread does them") {
  Rig rig;
  rig.open();
  rig.disk.set_on_write([&]() { rig.timers.block(std::chrono::milliseconds(50)); });
  const auto first = rig.put(1, 1);
  rig.store->flush();
  CHECK(rig.store->written() == first);  // the store has not noticed yet that writes block
  const auto second = rig.put(2, 2);
  rig.store->flush();
  CHECK(rig.store->written() == first);
  rig.put(3, 3);
  rig.store->flush();
  CHECK(rig.commit.run());
  CHECK(rig.commit.tell());
  CHECK(rig.store->written() == second);
  CHECK(rig.commit.run());
  CHECK(rig.commit.tell());
  CHECK(rig.store->written() == rig.store->last());

  rig.disk.set_on_write({});
  rig.settle();
  rig.timers.block(limits::slow_log_pause);
  const auto later = rig.put(4, 4);
  rig.store->flush();
  CHECK(rig.store->written() == later);
}

TEST_CASE("while memory is short the loop takes none that it may have to make room for") {
  Rig rig;
  WorkerByHand readers;
  std::uint64_t faults = 0;
  PrefetchPool pool(
      {.table = rig.memory_table, .worker = readers, .clock = rig.timers, .faults = [&faults] {
         return faults;
       }});
  rig.pages = &pool;
  rig.open();
  rig.settle();
  const auto look = [&] {
    rig.timers.advance(limits::cold_look);
    pool.look();
  };
  ++faults;
  look();
  const auto first = rig.put(1, 1);
  rig.store->flush();
  // Memory is short, so the write might block and is left to the commit thread.
  CHECK(rig.store->written() < first);
  REQUIRE(rig.commit.run());
  REQUIRE(rig.commit.tell());
  CHECK(rig.store->written() == first);
  rig.timers.advance(limits::cold_time);
  look();
  const auto second = rig.put(2, 2);
  rig.store->flush();
  CHECK(rig.store->written() == second);
}

TEST_CASE("what an overlay takes next is touched by the checkpoint thread") {
  Rig rig;
  rig.options.overlay_bytes = 2 * arena_block_bytes;
  rig.open();
  rig.settle();
  rig.put(1, 1);
  rig.store->flush();
  CHECK_FALSE(rig.checkpoint.run());  // with so few writes, the overlay needs no more memory
  for (std::uint64_t number = 2; number < 7; ++number) {
    rig.put(number, 1, std::string(arena_block_bytes / 8, 'v'));
  }
  rig.store->flush();
  CHECK(rig.checkpoint.run());
  rig.store->flush();
  CHECK_FALSE(rig.checkpoint.run());
}

TEST_CASE("the end of a turn writes what nobody wants synced, and wakes no thread") {
  Rig rig;
  rig.open();
  int news = 0;
  rig.store->set_progress_handler([&]() { ++news; });
  const auto first = rig.put(1, 1);
  CHECK(rig.store->written() < first);
  rig.store->flush();
  CHECK(rig.store->written() == first);
  CHECK(news == 1);
  rig.store->flush();
  CHECK(news == 1);
  CHECK(!rig.commit.run());

  // Writes go on while a sync is under way. The sync covers only what was written before it began.
  rig.store->request_sync();
  rig.store->flush();
  CHECK(rig.commit.run());
  const auto second = rig.put(2, 2);
  rig.store->flush();
  CHECK(rig.store->written() == second);
  CHECK(rig.commit.tell());
  CHECK(rig.store->synced() == first);
  Random random(1);
  rig.lose_power(random, 0.0);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 1);
  CHECK(rig.store->status().damaged.empty());
}

TEST_CASE("what was written before a batch that finds no room is synced all the same") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.disk.set_capacity(0);
  const auto first = rig.put(1, 1);
  rig.store->flush();
  CHECK(rig.store->written() == first);
  rig.put(2, 1, std::string(9000, 'v'));
  rig.store->flush();
  CHECK(rig.commit.run());
  CHECK(rig.commit.tell());
  CHECK(rig.store->written() == first);
  CHECK(rig.store->status().state == StoreState::read_only);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.store->synced() == first);
  rig.disk.set_capacity(UINT64_MAX);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.store->synced() == rig.store->last());
}

TEST_CASE(
    "from half of its room on an overlay fills as fast as the checkpoint moves the one before") {
  Rig rig;
  rig.options.overlay_records = 32;
  rig.options.segment_bytes = 1U << 20;
  rig.open();
  std::uint64_t number = 0;
  /// Puts `count` records. Returns how many of them are acknowledged.
  const auto put_some = [&](std::size_t count) {
    std::size_t written = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const auto position = rig.put(++number, 1);
      rig.store->flush();
      if (rig.store->written() == position) ++written;
    }
    return written;
  };
  REQUIRE(put_some(32) == 32);
  REQUIRE(rig.commit.run());
  REQUIRE(rig.commit.tell());
  // The checkpoint is under way now.
  CHECK(put_some(20) == 15);
  const auto held = rig.store->written();
  CHECK(rig.store->backlog() == Backlog::slowed);
  std::size_t parts = 0;
  while (rig.store->written() == held) {
    REQUIRE(rig.checkpoint.run());
    REQUIRE(rig.checkpoint.tell());
    rig.timers.advance(Duration::zero());
    ++parts;
  }
  CHECK(rig.store->status().checkpoints == 0);
  CHECK(parts == 2);
  CHECK(rig.store->written() == rig.store->last());
  rig.settle();
  CHECK(everything(*rig.store, Space::records).size() == number);
}

/// Without a call of allow(), the result keeps all values in the table.
std::shared_ptr<ValueFiles> no_value_files(FileSystem& disk, Table& table) {
  return std::make_shared<ValueFiles>(disk, table, ValueFiles::Options{}, Packer({}, {}, 0));
}

TEST_CASE("a part of a checkpoint ends with few entries where they are large") {
  MemoryTable table;
  ForgetfulDisk disk;
  auto frozen = std::make_shared<Frozen>(Frozen{.position = LogPosition{1}});
  const Bytes value(1000, 'v');
  for (int i = 0; i < 16; ++i) {
    frozen->overlay.apply(frozen->position, Space::meta, "key " + std::to_string(i), value);
  }
  CheckpointParts parts(
      std::move(frozen), no_value_files(disk, table), {},
      {.partitions = rig_partitions, .part_entries = 1000, .part_bytes = 5 * value.size()});
  int count = 0;
  for (; !parts.is_done(); ++count) CHECK(parts.commit_next());
  CHECK(count == 4);
  CHECK(table.entries(Space::meta) == 16);
}

TEST_CASE("a checkpoint on a full table ends if a small partition comes before a large one") {
  MemoryTable table;
  table.set_capacity(0);
  ForgetfulDisk disk;
  auto frozen = std::make_shared<Frozen>(Frozen{.position = LogPosition{1}});
  SUBCASE("the small one has a record") {
    frozen->overlay.apply(frozen->position, Space::records, Bytes(9, '\0'), "value");
  }
  SUBCASE("the small one has only counts") {
    frozen->counts[PartitionId{0}] = "counts";
  }
  for (int i = 0; i < 40; ++i) {
    const Bytes key = Bytes(8, '\xff') + std::to_string(i);
    frozen->overlay.apply(frozen->position, Space::records, key, "value");
  }
  CheckpointParts parts(std::move(frozen), no_value_files(disk, table), {},
                        {.partitions = rig_partitions, .part_entries = 1000});
  Result<void> result;
  for (int tries = 0; tries < 100 && result; ++tries) result = parts.commit_next();
  REQUIRE(!result);
  CHECK(result.error().code == ErrorCode::read_only);
}

}  // namespace coterie
