#include "node/shard/copies/purge_schedule.h"

#include <doctest/doctest.h>

#include <chrono>
#include <optional>
#include <set>
#include <span>

#include "base/limits.h"
#include "base/random.h"
#include "node/replica/purge.h"
#include "storage/engine/shard_trees.h"
#include "storage/records/record.h"
#include "storage/records/register.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::copies_test {
namespace {

constexpr std::uint64_t schedule_now_ms = now.time_since_epoch().count();

/// Writes records to the last partition, and counts the records that listings read.
struct ScheduleWorld : World {
  static constexpr PartitionId partition{15};

  /// Keys with the same `slice` lie in the same slice.
  static Bytes key_in(std::uint64_t slice, std::uint64_t number, std::uint32_t bucket = 1) {
    return *encode_key({.token = Token{std::uint64_t{15} << 60 | slice << 52 | number},
                        .bucket = BucketId{bucket},
                        .partition_key = "k",
                        .sort_key = {}});
  }
  static Bytes value_of(BytesView at, std::uint64_t expires_ms = 0) {
    const Dot dot{.actor = ActorId{1}, .sequence = 1};
    Record record;
    record.context.add(dot);
    record.siblings.push_back({.dot = dot, .expires_ms = expires_ms, .value = "v"});
    return encode_record(at, record);
  }
  static Bytes tombstone_of(BytesView at) {
    Record record;
    record.context.add({.actor = ActorId{1}, .sequence = 2});
    return encode_record(at, record);
  }

  Result<LogPosition> try_set(const Bytes& at, const std::optional<Bytes>& record) {
    Write write{.key = at,
                .value = record,
                .old_leaf_hash = stored_leaf_hash(at, store.read(Space::records, at)->value),
                .new_leaf_hash = stored_leaf_hash(at, record)};
    return held.writer().write(std::span(&write, 1));
  }
  void set(const Bytes& at, const std::optional<Bytes>& record) { REQUIRE(try_set(at, record)); }
  /// Writes ten values to each slice.
  void fill() {
    for (std::uint64_t i = 0; i < 2560; ++i) {
      const Bytes at = key_in(i / 10, i % 10);
      set(at, value_of(at));
    }
  }

  struct Pass {
    std::set<Bytes> listed;
    std::size_t untidy = 0;
    std::size_t read = 0;
  };
  wire::PurgeList message(BytesView from = {}) const {
    return {.scope = {.partition = partition, .configuration = epoch->configuration(partition)},
            .from = from};
  }
  Pass pass(WallTime time = now, CopyPurges* other = nullptr) {
    Pass out;
    const std::size_t before = store.scanned_entries();
    Bytes from;
    do {
      const auto page = (other != nullptr ? *other : purges).list(message(from), time).value();
      for (const auto& entry : page.listing.entries) out.listed.insert(entry.key);
      out.untidy += page.untidy.size();
      from = page.listing.reach;
    } while (!from.empty());
    out.read = store.scanned_entries() - before;
    return out;
  }
};

}  // namespace

TEST_CASE("a purge reads only the slices that have tombstones") {
  ScheduleWorld world;
  world.fill();
  CHECK(world.pass().read == 0);
  CHECK(world.purges.wanted(world.message(), now).empty());
  const std::set<Bytes> deleted{ScheduleWorld::key_in(0, 3), ScheduleWorld::key_in(255, 9)};
  for (const Bytes& key : deleted) world.set(key, ScheduleWorld::tombstone_of(key));
  CHECK(world.purges.wanted(world.message(), now).size() == 2);
  for (int passes = 0; passes < 2; ++passes) {
    const auto pass = world.pass();
    CHECK(pass.listed == deleted);
    CHECK(pass.read == 20);
  }
  for (const Bytes& key : deleted) world.set(key, std::nullopt);
  CHECK(world.pass().read == 0);
}

TEST_CASE("the schedule knows when the next slice of a partition will be due") {
  using std::chrono::seconds;
  ScheduleWorld world;
  PurgeSchedule& schedule = world.held.writer().purge_schedule();
  const WallTime start = std::chrono::floor<seconds>(now);
  const auto next_due = [&](WallTime time) { return schedule.next_due(world.partition, time); };
  CHECK(next_due(start) == WallTime::max());
  schedule.note(ScheduleWorld::key_in(9, 0), start + std::chrono::milliseconds(5500));
  schedule.note(ScheduleWorld::key_in(9, 1), start + seconds(30));
  schedule.note(ScheduleWorld::key_in(3, 0), start + seconds(20));
  CHECK(next_due(start) == start + seconds(5));
  CHECK(next_due(start + seconds(5)) == start + seconds(20));
  CHECK(next_due(start + seconds(20)) == WallTime::max());
}

TEST_CASE("a purge reads an expiring value only when it is due") {
  ScheduleWorld world;
  world.fill();
  const Bytes key = ScheduleWorld::key_in(7, 0);
  world.set(key, std::nullopt);
  world.set(key, ScheduleWorld::value_of(key, schedule_now_ms));
  const WallTime due = now + limits::expired_before_purge;
  CHECK(world.pass(due - std::chrono::seconds(1)).read == 0);
  CHECK(world.pass(due).listed.empty());
  CHECK(world.pass(due + std::chrono::milliseconds(1)).listed == std::set{key});
}

TEST_CASE("after a start, a purge reads all records once, also those of a crowded slice") {
  ScheduleWorld world;
  world.fill();
  for (std::uint64_t i = 10; i < 3000; ++i) {
    const Bytes key = ScheduleWorld::key_in(9, i);
    world.set(key, ScheduleWorld::value_of(key));
  }
  const Bytes deleted = ScheduleWorld::key_in(200, 1);
  world.set(deleted, ScheduleWorld::tombstone_of(deleted));
  Restarted later(world);
  CHECK(world.pass(now, &later.purges).read >= 5550);
  const auto second = world.pass(now, &later.purges);
  CHECK(second.listed == std::set{deleted});
  CHECK(second.read == 10);
}

TEST_CASE("a purge reads a register only while it is untidy, or empty and old") {
  ScheduleWorld world;
  const Bytes key = ScheduleWorld::key_in(1, 0);
  Register value;
  const auto accept = [&] {
    value.accepted = {.configuration = ConfigurationNumber{1},
                      .counter = value.accepted.counter + 1,
                      .coordinator = RunId{1}};
    world.set(key, encode_register(key, value));
  };
  value.promised = {.configuration = ConfigurationNumber{1}, .counter = 1, .coordinator = RunId{1}};
  world.set(key, encode_register(key, value));
  CHECK(world.pass().untidy == 1);
  Restarted later(world);
  CHECK(world.pass(now, &later.purges).untidy == 1);

  value.promised = {};
  value.entries.push_back({.value = "v"});
  value.marks.lock = RegisterLock{.home = "h"};
  accept();
  CHECK(world.pass().untidy == 1);
  value.marks = {};
  accept();
  CHECK(world.pass().read == 0);

  value.entries[0].expires_ms = schedule_now_ms + 1000;
  accept();
  CHECK(world.pass().read == 0);
  CHECK(world.pass(now + std::chrono::seconds(1)).untidy == 1);

  value.entries.clear();
  value.clients.push_back({.id = 7, .time_ms = schedule_now_ms});
  accept();
  CHECK(world.pass().listed.empty());
  const WallTime due = now + 2 * limits::register_outcome_kept;
  CHECK(world.pass(due - std::chrono::seconds(1)).read == 0);
  CHECK(world.pass(due).listed.empty());
  CHECK(world.pass(due + std::chrono::milliseconds(1)).listed == std::set{key});
}

TEST_CASE("a tombstone stays due after a refused write and after a failed listing") {
  ScheduleWorld world;
  const Bytes key = ScheduleWorld::key_in(1, 0);
  world.set(key, ScheduleWorld::tombstone_of(key));
  world.store.set_state(StoreState::read_only, "the disk is full");
  REQUIRE_FALSE(world.try_set(key, ScheduleWorld::value_of(key)));
  world.store.set_scan_failure(Error{.code = ErrorCode::io, .message = "unreadable"});
  REQUIRE_FALSE(world.purges.list(world.message(), now));
  world.store.set_scan_failure(std::nullopt);
  CHECK(world.pass().listed == std::set{key});
}

TEST_CASE("a record of an unknown bucket stays due") {
  ScheduleWorld world;
  const Bytes key = ScheduleWorld::key_in(1, 0, 99);
  world.set(key, ScheduleWorld::value_of(key));
  CHECK(world.pass().read == 1);
  CHECK(world.pass().read == 1);
}

TEST_CASE("listings that begin and end anywhere hide no work from a later purge") {
  ScheduleWorld world;
  Random random(1);
  const auto any_key = [&random] {
    return ScheduleWorld::key_in(253 + random.below(3), random.below(2500));
  };
  for (std::uint64_t i = 0; i < 4500; ++i) {
    const Bytes key = ScheduleWorld::key_in(253 + i / 1500, i % 1500);
    world.set(key, ScheduleWorld::value_of(key));
  }
  WallTime time = now;
  for (int round = 0; round < 20; ++round) {
    const Bytes key = any_key();
    const auto time_ms = static_cast<std::uint64_t>(time.time_since_epoch().count());
    world.set(key, std::nullopt);
    world.set(key, random.chance(0.5) ? ScheduleWorld::tombstone_of(key)
                                      : ScheduleWorld::value_of(key, time_ms));
    for (int pages = 0; pages < 3; ++pages) {
      REQUIRE(world.purges.list(world.message(any_key().substr(0, random.below(12))), time));
    }
    time += std::chrono::seconds(4);
    std::set<Bytes> expected;
    REQUIRE(world.store.scan(Space::records, {}, {}, [&](BytesView at, BytesView stored) {
      if (replica::purgeable(*decode_record(at, stored), Resolver::siblings, time))
        expected.emplace(at);
      return true;
    }));
    REQUIRE(world.pass(time).listed == expected);
    for (const Bytes& purged : expected) world.set(purged, std::nullopt);
  }
}

}  // namespace coterie::copies_test
