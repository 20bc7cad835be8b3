#include <doctest/doctest.h>

#include <list>
#include <map>

#include "storage/store_snapshot.h"
#include "tests/unit/storage/rig.h"

namespace coterie::snapshots_test {

struct Taken {
  explicit Taken(Store& store)
      : snapshot(store.snapshot().value()), expected(everything(store, Space::records)) {}

  /// Returns false if the snapshot is not ready yet.
  bool compare() const {
    if (!snapshot->prepare().value()) return false;
    std::map<Bytes, Bytes> seen;
    REQUIRE(snapshot->scan(
        {}, {}, [&](BytesView key, BytesView value) { return seen.emplace(key, value).second; }));
    CHECK(bool(seen == expected));
    return true;
  }

  std::shared_ptr<StoreSnapshot> snapshot;
  std::map<Bytes, Bytes> expected;
};

void overwrite_all(Rig& rig, std::uint64_t version, std::size_t bytes) {
  for (std::uint64_t n = 0; n < 100; ++n) rig.put_synced(n, version, Bytes(bytes, 'v'));
}

TEST_CASE("snapshots keep their records through writes, checkpoints and merges in any order") {
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Rig rig;
    rig.options.overlay_age = std::chrono::seconds(2);
    if (seed % 2 == 0) rig.options.encryption.keys = {{1}};
    rig.use_runs(20'000);
    rig.open_for_values();
    std::list<Taken> taken;
    for (std::uint64_t step = 1; step < 2000; ++step) {
      const std::uint64_t draw = random.below(200);
      if (draw < 10) {
        rig.erase(random.below(40));
      } else if (draw < 50) {
        rig.put(random.below(40), step, Bytes(random.below(12'000), 'v'));
      } else if (draw < 90) {
        (void)(rig.commit.run(), rig.commit.tell());
      } else if (draw < 170) {
        (void)(draw < 130 ? rig.checkpoint.run() : rig.checkpoint.tell());
      } else if (draw < 196) {
        rig.timers.advance(std::chrono::milliseconds(random.below(200)));
      } else if (draw < 197) {
        taken.emplace_back(*rig.store);
      } else if (!taken.empty() && taken.front().compare() && random.chance(0.6)) {
        taken.pop_front();
      }
    }
    taken.emplace_back(*rig.store);
    for (std::uint64_t n = 0; n < 40; ++n) rig.erase(n);
    rig.rest();
    for (const Taken& each : taken) CHECK(each.compare());
  }
}

TEST_CASE("dead values and a compaction wait for the end of a snapshot") {
  Rig rig;
  rig.use_runs(20'000);
  rig.open_for_values();
  overwrite_all(rig, 1, 10'000);
  rig.rest();
  std::optional<Taken> taken(*rig.store);
  overwrite_all(rig, 2, 3000);
  rig.store->compact(std::make_shared<std::atomic<bool>>());
  rig.rest();
  CHECK(taken->compare());
  CHECK(rig.store->status().compaction.state == Compaction::State::running);
  taken.reset();
  rig.rest();
  CHECK(rig.store->status().compaction.state == Compaction::State::done);
  CHECK(rig.disk.used_bytes(rig.options.values_directory) == 0);
}

TEST_CASE("values that were dead before a snapshot do not count against it") {
  Rig rig;
  rig.disk.set_capacity(30U << 20);
  rig.use_runs(20'000);
  rig.open_for_values();
  const Taken first(*rig.store);
  std::uint64_t version = 0;
  std::optional<Taken> latest;
  while (first.snapshot->prepare()) {
    REQUIRE(++version < 20);
    latest.emplace(*rig.store);
    overwrite_all(rig, version, 20'000);
    rig.timers.advance(std::chrono::seconds(1));
  }
  REQUIRE(rig.state() == StoreState::healthy);
  CHECK(latest->snapshot->prepare().has_value());
}

TEST_CASE("a snapshot gives way before the disk is full") {
  Rig rig;
  rig.disk.set_capacity(30U << 20);
  rig.use_runs(20'000);
  rig.open_for_values();
  const Taken taken(*rig.store);
  for (std::uint64_t version = 1; version < 20; ++version) {
    overwrite_all(rig, version, 20'000);
    rig.timers.advance(std::chrono::seconds(1));
    REQUIRE(rig.state() == StoreState::healthy);
    if (version == 4) CHECK(taken.compare());
  }
  const auto ready = taken.snapshot->prepare();
  REQUIRE(!ready);
  CHECK(ready.error().message.contains("nearly full"));
}

}  // namespace coterie::snapshots_test
