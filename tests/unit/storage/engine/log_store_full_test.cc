#include <doctest/doctest.h>

#include "tests/unit/storage/rig.h"

// Tests of a LogStore whose disk or table is full.

namespace coterie {

namespace {

Result<LogPosition> try_put(Rig& rig, std::uint64_t number) {
  auto write = record_write(*rig.store, number, std::pair(number + 1, std::string(100, 'v')));
  return rig.store->append({&write, 1});
}

/// Puts records until the store refuses one. Returns how many it took.
std::uint64_t fill(Rig& rig, std::uint64_t from) {
  for (auto number = from; number < from + 10000; ++number) {
    const auto position = try_put(rig, number);
    if (!position) {
      CHECK(position.error().code == ErrorCode::read_only);
      CHECK(position.error().message == rig.store->status().reason);
      return number - from;
    }
    rig.store->request_sync();
    rig.settle();
  }
  FAIL("never full");
  return 0;
}

}  // namespace

TEST_CASE("a full disk refuses puts, takes erasures, loses nothing and clears by itself") {
  Rig rig;
  // Such a large overlay needs no checkpoint, which could free segments.
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.disk.set_capacity(10 * rig.options.segment_bytes);
  const auto taken = fill(rig, 0);
  CHECK(taken > 10);
  CHECK(rig.state() == StoreState::read_only);
  CHECK(rig.store->synced() == rig.store->last());
  CHECK(everything(*rig.store, Space::records).size() == taken);

  // These erasures use the segment that is kept in reserve.
  for (std::uint64_t number = 0; number < 10; ++number) {
    rig.erase(number);
    rig.store->request_sync();
    rig.settle();
  }
  CHECK(rig.store->synced() == rig.store->last());
  CHECK(rig.state() == StoreState::read_only);

  // The disk is still full, also for a checkpoint, so another try changes nothing.
  rig.memory_table.set_capacity(0);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);

  bool told = false;
  rig.store->set_progress_handler([&]() { told = true; });
  rig.disk.set_capacity(UINT64_MAX);
  rig.memory_table.set_capacity(UINT64_MAX);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(told);
  CHECK(rig.state() == StoreState::healthy);
  CHECK(rig.store->status().reason.empty());
  rig.put_synced(5, 1000);
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == taken - 9);
  check_trees(*rig.store);
}

TEST_CASE("an I/O error in a spare segment is not called a full disk") {
  Rig rig;
  rig.open();
  rig.disk.set_write_fails(true);
  rig.timers.advance(rig.options.fill_pause);
  rig.settle();
  REQUIRE(rig.state() == StoreState::read_only);
  CHECK(rig.store->status().reason.contains("a planted failure"));
  CHECK_FALSE(rig.store->status().reason.contains("full"));
}

TEST_CASE("a store starts on a disk that has hardly room, and takes what frees some") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.options.segment_bytes = 1U << 18;
  rig.open();
  rig.disk.set_capacity(3 * rig.options.segment_bytes);
  const auto taken = fill(rig, 0);
  while (rig.store->synced() == rig.store->last()) {  // erasures fill the reserved segment, too
    rig.erase(0);
    rig.store->request_sync();
    rig.settle();
  }
  rig.kill();
  rig.memory_table.set_capacity(0);  // the table is on the same full disk
  std::uint64_t used = 0;
  for (const auto& [name, bytes] : rig.disk.contents()) used += bytes.size();
  rig.disk.set_capacity(used + 4096);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == taken - 1);
  rig.erase(1);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.store->synced() == rig.store->last());
  rig.kill();
  rig.disk.set_capacity(UINT64_MAX);
  rig.memory_table.set_capacity(SIZE_MAX);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == taken - 2);
}

TEST_CASE("a store starts on a disk without any room, again and again, and serves what it has") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  for (std::uint64_t number = 0; number < 20; ++number) rig.put_synced(number, 1);
  rig.disk.set_capacity(0);
  rig.memory_table.set_capacity(0);
  for (int start = 0; start < 4; ++start) {
    CAPTURE(start);
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records).size() == 20);
    CHECK(rig.state() == StoreState::read_only);
    CHECK(try_put(rig, 30).error().code == ErrorCode::read_only);
  }
  const auto erased = rig.erase(3);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.store->synced() == erased);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);
  rig.disk.set_capacity(UINT64_MAX);
  rig.memory_table.set_capacity(SIZE_MAX);
  for (int tries = 0; tries < 3; ++tries) {
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
  }
  CHECK(rig.state() == StoreState::healthy);
  CHECK(rig.store->synced() >= erased);
  rig.put_synced(21, 1);
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 20);
  check_trees(*rig.store);
}

TEST_CASE("a write that finds no room in reserved space is made again, and nothing is lost") {
  Rig rig;
  rig.open();
  rig.put_synced(1, 1);
  rig.disk.set_reserves_nothing(true);
  const auto waiting = rig.put(2, 1);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);
  CHECK(rig.store->written() < waiting);
  CHECK(try_put(rig, 3).error().code == ErrorCode::read_only);
  const auto erased = rig.erase(1);
  for (int tries = 0; tries < 3; ++tries) {
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
    CHECK(rig.state() == StoreState::read_only);
  }
  SUBCASE("once there is some") {
    rig.disk.set_reserves_nothing(false);
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
    CHECK(rig.state() == StoreState::healthy);
    rig.store->request_sync();
    rig.settle();
    CHECK(rig.store->synced() == erased);
    rig.put_synced(4, 1);
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records).size() == 2);
  }
  SUBCASE("unless the process ends before") {
    Random random(1);
    rig.lose_power(random, 0.5);
    rig.open();  // the disk is still full
    CHECK(rig.store->status().damaged.empty());
    CHECK(everything(*rig.store, Space::records).size() == 1);
    rig.disk.set_reserves_nothing(false);
    const auto late = rig.erase(1);
    for (int tries = 0; tries < 2; ++tries) {
      rig.store->request_sync();
      rig.settle();
      rig.timers.advance(rig.options.full_retry);
    }
    CHECK(rig.state() == StoreState::healthy);
    CHECK(rig.store->synced() == late);
  }
  check_trees(*rig.store);
}

TEST_CASE("a checkpoint makes room on a full disk") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.disk.set_capacity(10 * rig.options.segment_bytes);
  const auto taken = fill(rig, 0);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(fill(rig, taken) > 10);
}

TEST_CASE("deletes for which the log has no room wait only until a checkpoint makes some") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.disk.set_capacity(10 * rig.options.segment_bytes);
  const auto taken = fill(rig, 0);
  std::uint64_t erased = 0;
  while (rig.store->synced() == rig.store->last()) {  // until the reserved segment is full, too
    rig.erase(erased++);
    rig.store->request_sync();
    rig.settle();
  }
  REQUIRE(erased < taken);
  CHECK(rig.state() == StoreState::read_only);
  SUBCASE("and then all is well") {
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
    CHECK(rig.store->synced() == rig.store->last());
    CHECK(rig.state() == StoreState::healthy);
    CHECK(fill(rig, taken) > 10);
  }
  SUBCASE("and a power loss right after the checkpoint does no harm") {
    rig.timers.advance(rig.options.full_retry);
    while (rig.commit.run() && rig.commit.tell()) continue;  // the log still finds no room
    CHECK(rig.checkpoint.run());
    CHECK(rig.store->synced() < rig.store->last());
    Random random(1);
    rig.lose_power(random, 0.5);
    rig.open();
    CHECK(rig.store->status().damaged.empty());
    CHECK(everything(*rig.store, Space::records).size() == taken - erased);
  }
  check_trees(*rig.store);
}

TEST_CASE("a batch for which there is no room waits for it and keeps its order") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.disk.set_capacity(0);
  const auto big = rig.put(1, 1, std::string(9000, 'v'));
  const auto small = rig.put(2, 2);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);
  CHECK(rig.store->written() < big);
  rig.disk.set_capacity(UINT64_MAX);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(rig.store->synced() == small);
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 2);
}

TEST_CASE("a full table refuses puts, and erasures alone clear it") {
  Rig rig;
  rig.options.table_reserve_bytes = 0;
  rig.open();
  rig.memory_table.set_capacity(4000);
  const auto taken = fill(rig, 0);
  CHECK(rig.state() == StoreState::read_only);
  for (std::uint64_t number = 0; number + 5 < taken; ++number) rig.erase(number);
  rig.store->request_sync();
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);
  // The next checkpoint contains these erasures, and the changes for which the table had no room.
  rig.timers.advance(rig.options.overlay_age);
  rig.settle();
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(everything(*rig.store, Space::records).size() == 5);
  check_trees(*rig.store);
  rig.put_synced(1, 500);
  rig.close();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 6);
  check_trees(*rig.store);
}

TEST_CASE("puts stop while the table has room for what was already taken") {
  Rig rig;
  rig.options.overlay_records = 8;
  rig.open();
  rig.memory_table.set_capacity(40000);
  const auto taken = fill(rig, 0);
  CHECK(rig.store->status().reason.find("reserved for deletes") != std::string::npos);
  CHECK(rig.memory_table.used_bytes() > 35000);
  CHECK(rig.memory_table.position()->value + 2 * rig.options.overlay_records > taken);
  for (std::uint64_t number = 0; number < taken / 2; ++number) rig.erase(number);
  rig.timers.advance(rig.options.overlay_age);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(try_put(rig, 1));
}

TEST_CASE("puts stop before the overlay has more than the table has room for") {
  Rig rig;
  rig.options.overlay_records = 1000000;
  rig.open();
  rig.memory_table.set_capacity(40000);
  auto taken = fill(rig, 0);
  CHECK(rig.state() == StoreState::read_only);
  CHECK(rig.memory_table.used_bytes() < 1000);
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(rig.store->status().overlay_records == 0);
  CHECK(rig.memory_table.used_bytes() > 10000);
  CHECK(try_put(rig, taken));
}

TEST_CASE("deletes get into a table of runs on a full disk, although they need new files") {
  Rig rig;
  rig.use_runs(30'000);
  rig.disk.set_capacity(limits::small_files_bytes + 800'000);
  rig.options.segment_bytes = 32U << 10;
  rig.options.delete_room_bytes = 150'000;
  rig.options.overlay_records = 1000000;
  rig.options.checkpoint_part = 1000000;
  rig.open();
  const auto wait = [&rig] {
    rig.timers.advance(rig.options.full_retry);
    rig.settle();
  };
  std::uint64_t taken = 0;
  for (; rig.state() == StoreState::healthy; wait()) taken += fill(rig, taken);
  CHECK(taken > 2000);
  const std::uint64_t full_bytes = rig.disk.used_bytes("table/run-");
  rig.disk.set_capacity(rig.disk.used_bytes(""));  // another program takes the rest
  for (std::uint64_t number = 0; number < taken; ++number) {
    if (number % 8 != 0) rig.erase(number);
    if (number % 500 == 0) wait();
  }
  for (int seconds = 0; seconds < 3; ++seconds) wait();
  // Once the store has room again, its last deletes wait for the next regular checkpoint.
  if (rig.state() == StoreState::healthy) rig.rest();
  CHECK(rig.disk.used_bytes("table/run-") < full_bytes / 5);
  rig.disk.set_capacity(limits::small_files_bytes + 800'000);
  wait();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(rig.store->status().overlay_records == 0);
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == (taken + 7) / 8);
  check_trees(*rig.store);
  rig.kill();
}

TEST_CASE("the last of the reserve is only for writes that free space") {
  Rig rig;
  rig.options.delete_room_bytes = 30000;
  rig.options.refusal_prefix = "node a: ";
  rig.memory_table.set_capacity(20000);
  rig.open();
  CHECK(try_put(rig, 1).error().message.starts_with("node a: the disk"));
  auto write = record_write(*rig.store, 1, std::pair(1, std::string("value")));
  write.uses_reserve = true;
  CHECK(rig.store->append({&write, 1}));
  rig.memory_table.set_capacity(5000);
  write = record_write(*rig.store, 2, std::pair(1, std::string("value")));
  write.uses_reserve = true;
  CHECK(rig.store->append({&write, 1}).error().code == ErrorCode::read_only);
  rig.erase(1);
}

TEST_CASE("a value that the table or the log has no room for is refused, and blocks nothing") {
  Rig rig;
  rig.options.delete_room_bytes = 1000;
  rig.open();
  SUBCASE("the table") {
    rig.memory_table.set_capacity(10000);
  }
  SUBCASE("the log") {
    rig.disk.set_capacity(0);
  }
  auto write = record_write(*rig.store, 1, std::pair(1, std::string(9000, 'v')));
  CHECK(rig.store->append({&write, 1}).error().code == ErrorCode::read_only);
  CHECK(rig.store->status().reason.starts_with("the disk is too full for a record of 9"));
  CHECK(rig.state() == StoreState::read_only);
  rig.put_synced(2, 1);
  rig.memory_table.set_capacity(UINT64_MAX);
  rig.disk.set_capacity(UINT64_MAX);
  CHECK(rig.state() == StoreState::healthy);
}

TEST_CASE("room in the table is noticed though no write is taken") {
  Rig rig;
  rig.options.overlay_records = 8;
  rig.open();
  rig.memory_table.set_capacity(40000);
  fill(rig, 0);
  rig.settle();
  CHECK(rig.state() == StoreState::read_only);
  rig.memory_table.set_capacity(UINT64_MAX);
  int told = 0;
  rig.store->set_progress_handler([&]() { told += 1; });
  rig.timers.advance(rig.options.full_retry);
  rig.settle();
  CHECK(rig.state() == StoreState::healthy);
  CHECK(told > 0);
  CHECK(try_put(rig, 1));
}

}  // namespace coterie
