#include <doctest/doctest.h>

#include <chrono>
#include <set>

#include "base/hash.h"
#include "base/limits.h"
#include "storage/log/log_writer.h"
#include "tests/unit/storage/rig.h"

// Tests of a LogStore whose operations are slow, fail, or come in large numbers.

namespace coterie {

TEST_CASE("a store says when it comes to rest: all is in the table") {
  Rig rig;
  int rests = 0;
  rig.options.at_rest = [&]() { ++rests; };
  rig.open();
  rig.put_synced(1, 1);
  CHECK(rests == 0);
  rig.timers.advance(rig.options.overlay_age);
  rig.settle();
  CHECK(rests == 1);

  // This put arrives during a checkpoint. The next checkpoint must move it to the table.
  rig.put_synced(2, 2);
  rig.timers.advance(rig.options.overlay_age);
  rig.put(3, 3);
  rig.settle();
  CHECK(rig.store->status().overlay_records == 1);
  CHECK(rests == 1);
  rig.timers.advance(rig.options.overlay_age);
  rig.settle();
  CHECK(rests == 2);
  rig.put_synced(4, 4);
  rig.close();
  CHECK(rests == 2);
}

TEST_CASE("stores with spread checkpoints begin them at different times, and none is later") {
  std::set<int> seconds;
  for (std::uint64_t shard = 0; shard < 8; ++shard) {
    Rig rig;
    rig.options.spread_checkpoints(hash64({}, shard));
    rig.open();
    rig.put_synced(1, 1);
    int second = 0;
    for (; second < 100 && rig.store->status().overlay_records > 0; ++second) {
      rig.timers.advance(std::chrono::seconds(1));
      rig.settle();
    }
    seconds.insert(second);
  }
  CHECK(seconds.size() >= 5);
  CHECK(*seconds.begin() >= 40);
  CHECK(*seconds.rbegin() <= 60);
}

TEST_CASE("a failed sync or write stops the store for good") {
  for (const bool at_sync : {true, false}) {
    Rig rig;
    rig.open();
    const auto safe = rig.put_synced(1, 1);
    int told = 0;
    rig.store->set_progress_handler([&]() { told += 1; });
    at_sync ? rig.disk.set_sync_fails(true) : rig.disk.set_write_fails(true);
    rig.put(2, 2);
    rig.store->request_sync();
    rig.settle();
    CHECK(told > 0);
    CHECK(rig.state() == StoreState::stopped);
    CHECK(rig.store->status().reason.find("a planted failure") != std::string::npos);
    CHECK(rig.store->synced() == safe);
    auto write = record_write(*rig.store, 3, std::pair(1, "v"));
    CHECK(rig.store->append({&write, 1}).error().code == ErrorCode::closed);
    // The store stays closed, even if later writes succeed. They do not prove that the earlier data
    // is on the disk.
    rig.disk.set_sync_fails(false);
    rig.disk.set_write_fails(false);
    rig.store->request_sync();
    rig.store->flush();
    rig.timers.advance(std::chrono::seconds(60));
    rig.settle();
    CHECK(rig.store->synced() == safe);
    CHECK(rig.state() == StoreState::stopped);
    bool closed = false;
    rig.store->close([&]() { closed = true; });
    rig.settle();
    CHECK(closed);
  }
}

TEST_CASE("a checkpoint that fails stops the store; the log has everything") {
  Rig rig;
  rig.open();
  rig.memory_table.set_failure(Error{.code = ErrorCode::io, .message = "a planted failure"});
  rig.put_synced(1, 1);
  rig.timers.advance(rig.options.overlay_age);
  rig.settle();
  CHECK(rig.state() == StoreState::stopped);
  CHECK(*rig.store->get(Space::records, record_key(1)));
  rig.kill();
  rig.memory_table.set_failure(std::nullopt);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 1);
}

TEST_CASE("what nobody asks to sync is written at once and synced within the interval") {
  Rig rig;
  rig.open();
  Random random(1);
  const auto first = rig.put(1, 1);
  rig.settle();
  CHECK(rig.store->written() == first);
  CHECK(rig.store->synced() < first);
  rig.timers.advance(limits::interval_sync / 2);
  rig.settle();
  const auto second = rig.put(2, 2);
  rig.settle();
  CHECK(rig.store->synced() < first);
  CHECK(rig.store->status().syncs == 0);
  rig.timers.advance(limits::interval_sync / 2);
  rig.settle();
  CHECK(rig.store->synced() == second);
  CHECK(rig.store->status().syncs == 1);
  // Nothing new was written. The store syncs only once more, to record in the log how far it is
  // synced.
  for (int i = 0; i < 3; ++i) {
    rig.timers.advance(std::chrono::seconds(1));
    rig.settle();
    CHECK(rig.store->status().syncs == 2);
  }

  rig.put(3, 3);
  rig.settle();
  rig.kill();  // ends only the process, so written data survives
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 3);
  rig.put(4, 4);
  rig.settle();
  rig.lose_power(random, 0.0);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 3);
  CHECK(rig.store->status().damaged.empty());
}

TEST_CASE("a write that fails at the end of a turn stops the store") {
  Rig rig;
  rig.open();
  int news = 0;
  rig.store->set_progress_handler([&]() { ++news; });
  rig.disk.set_write_fails(true);
  const auto position = rig.put(1, 1);
  rig.store->flush();
  CHECK(rig.store->written() < position);
  CHECK(news == 1);
  CHECK(rig.store->status().state == StoreState::stopped);
  rig.close();
}

TEST_CASE("a crash between the parts of a checkpoint loses nothing") {
  Rig rig;
  rig.open();
  const auto bound = rig.options.overlay_records;
  for (std::uint64_t i = 0; i < bound; ++i) rig.put(i, 1 + i);
  rig.store->request_sync();
  rig.store->flush();
  while (rig.commit.run() || rig.commit.tell()) {
  }
  const auto expected = everything(*rig.store, Space::records);
  CHECK(rig.checkpoint.run());
  CHECK(rig.checkpoint.tell());
  CHECK(rig.checkpoint.run());
  const auto part = rig.memory_table.entries(Space::records);
  CHECK(part >= 2);
  CHECK(part < bound);
  CHECK(rig.memory_table.position()->value == 0);
  CHECK(everything(*rig.store, Space::records) == expected);

  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records) == expected);
  check_trees(*rig.store);
  rig.settle();
  CHECK(rig.memory_table.entries(Space::records) == bound);
  CHECK(rig.memory_table.position()->value == bound);
}

TEST_CASE("when all is in the table the log keeps a few segments, and goes on with them") {
  Rig rig;
  rig.options.overlay_records = 1000;
  rig.options.segment_bytes = 1024;
  rig.open();
  std::uint64_t number = 0;
  const auto segments = [&]() { return rig.disk.contents().size(); };
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 80; ++i, ++number) rig.put_synced(number, number + 1);
    CHECK(segments() > 10);
    rig.timers.advance(rig.options.overlay_age);
    rig.settle();
    CHECK(segments() == 1 + LogWriter::spares_at_rest);
  }
  rig.kill();
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == number);
  CHECK(rig.store->status().damaged.empty());
}

TEST_CASE("writers of one hot key are told to wait while a write to the log hangs") {
  Rig rig;
  rig.options.overlay_bytes = 64U << 10;
  rig.open();
  const std::string value = noise(1, 1000);
  std::uint64_t version = 0;
  // The commit thread gets no turn, so the log cannot begin its next segment.
  const auto overwrite_until = [&](Backlog backlog, std::size_t overlays) {
    const std::size_t most_bytes = (overlays + 1) * rig.options.overlay_bytes;
    while (rig.store->backlog() != backlog) {
      REQUIRE(version * value.size() <= most_bytes);
      rig.put(1, ++version, value);
      rig.store->flush();
    }
  };
  overwrite_until(Backlog::clients_wait, 1);
  overwrite_until(Backlog::replicas_wait, limits::overlays_held);
  CHECK(rig.store->status().overlay_records == 1);
  rig.settle();
  CHECK(rig.store->backlog() == Backlog::none);
  CHECK(rig.store->written() == rig.store->last());
}

TEST_CASE("writers are told to wait while checkpoints are behind") {
  Rig rig;
  rig.open();
  const auto bound = rig.options.overlay_records;
  const auto put_and_commit = [&](std::uint64_t count, std::uint64_t from) {
    for (std::uint64_t i = from; i < from + count; ++i) {
      rig.put(i, i + 1);
      rig.store->request_sync();
      rig.store->flush();
      while (rig.commit.run() || rig.commit.tell()) {
      }
    }
  };
  put_and_commit(bound, 0);
  CHECK(rig.store->backlog() == Backlog::none);
  put_and_commit(bound, 100);
  CHECK(rig.store->status().backlog == Backlog::clients_wait);
  CHECK(rig.store->status().overlay_records == 2 * bound + 1);  // with store/sizes
  CHECK(everything(*rig.store, Space::records).size() == 2 * bound);
  put_and_commit(bound, 200);
  CHECK(rig.store->backlog() == Backlog::clients_wait);
  put_and_commit(bound, 300);
  CHECK(rig.store->status().overlay_records == limits::overlays_held * bound + 1);
  CHECK(rig.store->backlog() == Backlog::replicas_wait);
  rig.settle();
  CHECK(rig.store->backlog() == Backlog::none);
  CHECK(rig.store->status().overlay_records == 0);
  CHECK(rig.store->status().checkpoints == 2);
  CHECK(everything(*rig.store, Space::records).size() == limits::overlays_held * bound);
  CHECK(rig.store->read(Space::records, record_key(1))->rests_on == LogPosition{});
}

TEST_CASE("trees deepen with their records, a page at a time, and stay true meanwhile") {
  Rig rig;
  rig.options.overlay_records = 3000;
  rig.open();
  // A partition gets a second level in its tree at about 500 records. Only one page of the tree is
  // changed at a time.
  constexpr std::uint64_t records = 40000;
  for (std::uint64_t number = 0; number < records; ++number) {
    rig.put(number, number + 1, "v");
    if (number % 5 == 4) rig.erase(number - 2);
    if (number % 50 == 0) {
      rig.timers.advance(std::chrono::microseconds(100));
      rig.settle();
    }
  }
  rig.timers.advance(std::chrono::seconds(10));
  rig.settle();
  check_trees(*rig.store);
  const auto expected = everything(*rig.store, Space::records);
  for (std::uint32_t p = 0; p < rig_partitions; ++p) {
    const auto* tree = rig.store->tree(PartitionId{p});
    REQUIRE(tree != nullptr);
    CHECK(tree->depth() == wanted_depth(tree->root().records));
    CHECK(tree->depth() >= 2);
  }
  rig.close();
  rig.open();
  CHECK(everything(*rig.store, Space::records) == expected);
  check_trees(*rig.store);
  // The old leaves must have been deleted when the trees got more levels.
  std::size_t leaves = 0;
  for (std::uint32_t p = 0; p < rig_partitions; ++p) {
    leaves += rig.store->tree(PartitionId{p})->leaves();
  }
  CHECK(rig.memory_table.entries(Space::trees) <= leaves);
}

TEST_CASE("what a tree that deepens would wait for is read beside the loop") {
  Rig rig;
  WorkerByHand readers;
  std::uint64_t faults = 0;
  PrefetchPool pool(
      {.table = rig.memory_table, .worker = readers, .clock = rig.timers, .faults = [&faults] {
         return faults;
       }});
  rig.pages = &pool;
  rig.open();
  ++faults;
  rig.timers.advance(limits::cold_look);
  pool.look();
  constexpr std::uint64_t records = 800 * rig_partitions;
  for (std::uint64_t number = 0; number < records; ++number) rig.put(number, 1, "v");
  const auto is_deep = [&rig](std::uint32_t partition) {
    const auto* tree = rig.store->tree(PartitionId{partition});
    return tree->depth() == wanted_depth(tree->root().records);
  };
  for (std::uint32_t p = 0; p < rig_partitions; ++p) {
    rig.timers.advance(limits::deepening_pause);
    REQUIRE(pool.fetching() == 1);
    CHECK_FALSE(is_deep(p));
    REQUIRE(readers.run());
    REQUIRE(readers.tell());
    rig.timers.advance(Duration::zero());
    CHECK(is_deep(p));
  }
  check_trees(*rig.store);
}

TEST_CASE("a record that replaces a damaged one leaves its leaf true, after a restart too") {
  for (const bool is_restarted : {false, true}) {
    CAPTURE(is_restarted);
    Rig rig;
    rig.open();
    for (std::uint64_t i = 0; i < 40; ++i) rig.put(i, i + 1);
    rig.close();
    // Changes a stored record directly in the table, so that its tree does not change.
    const Bytes key = record_key(7);
    Bytes bad(**rig.memory_table.get(Space::records, key));
    bad.back() ^= 1;
    const Table::Entry entry{.space = Space::records, .key = key, .value = bad};
    REQUIRE(rig.memory_table.commit({&entry, 1}, *rig.memory_table.position()));
    rig.open();
    const Bytes good = record_bytes(key, 99, "good again");
    Write write{.space = Space::records, .key = key, .value = good, .replaces_damaged = true};
    REQUIRE(rig.store->append({&write, 1}));
    if (is_restarted) {
      rig.store->request_sync();
      rig.store->flush();
      while (rig.commit.run() || rig.commit.tell()) {
      }
      rig.kill();
      rig.open();
    }
    check_trees(*rig.store);
    CHECK(*rig.store->get(Space::records, key) == good);
    Write erased{.space = Space::records, .key = key, .replaces_damaged = true};
    REQUIRE(rig.store->append({&erased, 1}));
    check_trees(*rig.store);
  }
}

TEST_CASE("a store that goes while work is under way leaves nothing behind that touches it") {
  Rig rig;
  rig.open();
  rig.put(1, 1);
  rig.store->request_sync();
  rig.store->flush();
  CHECK(rig.commit.run());
  rig.store.reset();
  CHECK(rig.commit.tell());
  CHECK(rig.timers.size() == 0);
  rig.open();
  CHECK(everything(*rig.store, Space::records).size() == 1);
}

}  // namespace coterie
