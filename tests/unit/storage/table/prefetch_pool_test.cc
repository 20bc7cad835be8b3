#include "storage/table/prefetch_pool.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "storage/fakes/memory_table.h"
#include "tests/unit/storage/by_hand.h"
#include "tests/unit/storage/rig.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

struct PoolRig {
  MemoryTable table;
  WorkerByHand worker;
  TimersByHand timers;
  std::uint64_t faults = 0;
  bool is_waiting = false;
  PrefetchPool pool{{.table = table, .worker = worker, .clock = timers, .faults = [this] {
                       return is_waiting ? ++faults : faults;
                     }}};

  void pass(Duration time) {
    timers.advance(time);
    pool.look();
  }

  void wait_on_fetch_thread() {
    REQUIRE(pool.fetch({Wanted{.key = "a"}}, Instant::max(), [] {}));
    const std::uint64_t of_loop = faults;
    is_waiting = true;
    REQUIRE(worker.run());
    is_waiting = false;
    faults = of_loop;
    REQUIRE(worker.tell());
  }
};

/// Lets the table read the wanted pages from the disk. Returns the number of calls that it needs
/// for that.
std::size_t touch_all(const Table& table, Wanted wanted) {
  std::size_t parts = 1;
  while (table.touch(wanted, {})) ++parts;
  return parts;
}

}  // namespace

TEST_CASE("reads are cold from a fault on, for a while after the last one of anybody") {
  PoolRig rig;
  rig.pass(1s);
  CHECK_FALSE(rig.pool.is_cold());
  ++rig.faults;
  rig.pool.look();
  CHECK_FALSE(rig.pool.is_cold());  // the pool checks for faults only now and then
  rig.pass(limits::cold_look);
  CHECK(rig.pool.is_cold());
  rig.pass(Duration{limits::cold_time} / 2);
  int done = 0;
  REQUIRE(rig.pool.fetch({Wanted{.key = "a"}}, Instant::max(), [&done] { ++done; }));
  CHECK(rig.pool.fetching() == 1);
  REQUIRE(rig.worker.run());
  REQUIRE(rig.worker.tell());
  CHECK(done == 1);
  rig.pass(limits::cold_time);
  CHECK_FALSE(rig.pool.is_cold());
  CHECK(rig.pool.fetches() == 1);
}

TEST_CASE("load does not keep reads cold when nothing waits for the disk any more") {
  PoolRig rig;
  ++rig.faults;
  rig.pass(limits::cold_look);
  for (Duration time{0}; time < limits::cold_time; time += limits::cold_look) {
    CHECK(rig.pool.is_cold());
    REQUIRE(
        // At least one fetch is under way all the time.
        rig.pool.fetch({Wanted{.key = "a"}}, Instant::max(), [] {}));
    rig.pass(limits::cold_look);
    if (rig.pool.fetching() > 1) {
      REQUIRE(rig.worker.run());
      REQUIRE(rig.worker.tell());
    }
  }
  CHECK_FALSE(rig.pool.is_cold());
}

TEST_CASE("reads are not cold any more when many in a row found all in memory") {
  PoolRig rig;
  std::size_t reads = 0;
  const auto miss_page = [&rig] {
    ++rig.faults;
    rig.pass(limits::cold_look);
  };
  miss_page();
  for (; rig.pool.is_cold() && reads < 10 * limits::cold_reads; ++reads) {
    if (reads == limits::cold_reads / 2) miss_page();
    REQUIRE(rig.pool.fetch({Wanted{.key = "a"}}, Instant::max(), [] {}));
    REQUIRE(rig.worker.run());
    REQUIRE(rig.worker.tell());
  }
  CHECK(reads == limits::cold_reads / 2 + limits::cold_reads);
}

TEST_CASE("as many fetches as may wait, and no more") {
  PoolRig rig;
  for (std::size_t i = 0; i < limits::fetches_a_shard; ++i)
    REQUIRE(rig.pool.fetch({}, Instant::max(), [] {}));
  CHECK_FALSE(rig.pool.fetch({}, Instant::max(), [] {}));
  REQUIRE(rig.worker.run());
  REQUIRE(rig.worker.tell());
  CHECK(rig.pool.fetch({}, Instant::max(), [] {}));
}

TEST_CASE("the read of a quiet bucket passes the queued reads of a flood") {
  PoolRig rig;
  std::vector<std::uint32_t> ended;
  const auto fetch = [&](std::uint32_t bucket, Instant until) {
    const Wanted wanted{.key = "k", .bucket = BucketId{bucket}};
    return rig.pool.fetch({wanted}, until, [&ended, bucket] { ended.push_back(bucket); });
  };
  while (fetch(1, Instant::max())) continue;
  rig.pass(limits::fetch_rate_window);
  // At this speed of the disk, the whole queue would take several minutes.
  REQUIRE(fetch(2, rig.timers.now() + 10s));
  while (rig.worker.run()) REQUIRE(rig.worker.tell());
  REQUIRE(ended.size() == limits::fetches_a_shard + 1);
  CHECK(std::ranges::find(ended, 2U) - ended.begin() <= limits::fetches_begun_a_shard + 1);
}

TEST_CASE("a store sends reads of what is in its overlay nowhere") {
  Rig rig;
  std::uint64_t faults = 0;
  PrefetchPool pool(
      {.table = *rig.table, .worker = rig.checkpoint, .clock = rig.timers, .faults = [&faults] {
         return faults;
       }});
  rig.pages = &pool;
  rig.open();
  rig.put(1, 1);
  CHECK(rig.store->is_at_hand(Space::records, record_key(2)));
  ++faults;
  rig.timers.advance(limits::cold_look);
  rig.store->flush();
  CHECK(rig.store->is_at_hand(Space::records, record_key(1)));
  CHECK_FALSE(rig.store->is_at_hand(Space::records, record_key(2)));
  CHECK_FALSE(rig.store->is_at_hand(Space::records, {}));
  CHECK(rig.store->status().is_cold);
  rig.settle();
}

TEST_CASE("with cold data, a new key is at hand, because the filters are in memory") {
  Rig rig;
  rig.use_runs();
  rig.open();
  rig.put_synced(1, 1);
  rig.close();
  PoolRig cold;
  rig.pages = &cold.pool;
  rig.open();
  ++cold.faults;
  cold.pass(limits::cold_look);
  REQUIRE(cold.pool.is_cold());
  CHECK(rig.store->is_at_hand(Space::records, record_key(2)));
  CHECK_FALSE(rig.store->is_at_hand(Space::records, record_key(1)));
  rig.kill();
}

TEST_CASE("a table's pages are touched by key and by range, and a long range in parts") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  const auto table = *RunTable::open(disk, files, {.directory = "table"});
  const Bytes large(100000, 'l');
  std::vector<Bytes> keys;
  for (int i = 100; i < 400; ++i) keys.push_back("key" + std::to_string(i));
  std::vector<Table::Entry> entries;
  for (const auto& key : keys) {
    const BytesView value = key == "key250" ? BytesView(large) : BytesView("value");
    entries.push_back({.space = Space::records, .key = key, .value = value});
  }
  REQUIRE(table->commit(entries, LogPosition{1}));
  touch_all(*table, {.key = "key250"});
  touch_all(*table, {.key = "absent"});
  touch_all(*table, {.key = ""});
  touch_all(*table, {.key = "", .records = 1000});
  touch_all(*table, {.key = "key1", .to = "key3", .records = 1000});
  CHECK(*table->get(Space::records, "key250") == large);
  CHECK(touch_all(*table, {.key = "key1", .to = {}, .records = limits::touched_entries}) == 1);
  CHECK(touch_all(*table, {.key = "key1", .to = {}, .records = limits::touched_entries + 1}) == 2);

  Wanted last{.key = "key150", .to = "key390", .records = 200, .descends = true};
  std::vector<Bytes> touched;
  const auto note = [&](const Wanted&, BytesView key, BytesView) {
    touched.emplace_back(key);
    return std::size_t{0};
  };
  CHECK(table->touch(last, note));
  CHECK_FALSE(table->touch(last, note));
  CHECK((touched == std::vector(keys.rbegin() + 10, keys.rbegin() + 210)));
}

TEST_CASE("of a range of large values no more is touched than a page may have") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  const auto table = *RunTable::open(disk, files, {.directory = "table"});
  const Bytes large(1U << 20, 'l');
  for (std::uint64_t i = 1; i <= 8; ++i) {
    const Bytes key = "key" + std::to_string(i);
    const Table::Entry entry{.space = Space::records, .key = key, .value = large};
    REQUIRE(table->commit(std::span(&entry, 1), LogPosition{i}));
  }
  Wanted wanted{.key = "key", .records = 1001, .bytes = (2U << 20) + 1};
  CHECK(table->touch(wanted, {}));
  CHECK(wanted.key == "key2");
  CHECK(table->touch(wanted, {}));
  CHECK(wanted.key == "key3");
  CHECK_FALSE(table->touch(wanted, {}));
  CHECK(wanted.bytes == 0);
}

TEST_CASE("single keys go before ranges, of which one goes on all the same") {
  PoolRig rig;
  std::vector<int> ended;
  for (int i = 0; i < 4; ++i) {
    std::vector<Wanted> keys(3 * limits::fetch_reader_records);
    REQUIRE(rig.pool.fetch(std::move(keys), Instant::max(), [&ended, i] { ended.push_back(i); }));
  }
  for (int i = 10; i < 60; ++i) {
    REQUIRE(
        rig.pool.fetch({Wanted{.key = "a"}}, Instant::max(), [&ended, i] { ended.push_back(i); }));
  }
  while (rig.worker.run()) REQUIRE(rig.worker.tell());
  REQUIRE(ended.size() == 54);
  CHECK(std::count_if(ended.begin(), ended.begin() + 51, [](int each) { return each >= 10; }) ==
        50);
}

TEST_CASE("what would not be read in time is refused, and what has expired is not read") {
  PoolRig rig;
  int done = 0;
  const auto fetch = [&](Duration left) {
    return rig.pool.fetch({Wanted{.key = "a"}}, rig.timers.now() + left, [&done] { ++done; });
  };
  REQUIRE(fetch(1s));
  rig.pass(limits::fetch_rate_window);
  CHECK_FALSE(fetch(limits::fetch_rate_window));  // the disk has delivered nothing so far
  CHECK(fetch(3 * limits::fetch_rate_window));
  rig.pass(1s);
  CHECK_FALSE(fetch(1s));
  while (rig.worker.run()) REQUIRE(rig.worker.tell());
  CHECK(done == 0);
  CHECK(rig.pool.fetching() == 0);
  CHECK(fetch(1ms));
  while (rig.worker.run()) REQUIRE(rig.worker.tell());
  CHECK(done == 1);
}

TEST_CASE("ten times what the disk gives: most of what it gives is of use, the rest is refused") {
  constexpr auto read_time = 5ms;
  constexpr auto patience = 1s;
  constexpr int seconds = 10;
  PoolRig rig;
  std::uint64_t in_time = 0;
  std::uint64_t expired = 0;
  const std::uint64_t most = seconds * 1s / read_time;
  for (std::uint64_t i = 0; i < most; ++i) {
    for (int k = 0; k < 10; ++k) {
      const Instant until = rig.timers.now() + patience;
      (void)rig.pool.fetch({Wanted{.key = "a"}}, until,
                           [&, until] { ++(rig.timers.now() < until ? in_time : expired); });
    }
    rig.pass(read_time);
    REQUIRE(rig.worker.run());  // only one thread reads
    REQUIRE(rig.worker.tell());
  }
  CHECK(in_time * 10 >= most * 9);
  CHECK(expired == 0);
  CHECK(rig.pool.fetching() < patience / read_time);
}
