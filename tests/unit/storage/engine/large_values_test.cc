#include <doctest/doctest.h>

#include "tests/unit/storage/rig.h"

namespace coterie {
namespace {

constexpr std::size_t large = 30'000;
constexpr std::uint64_t many = 256;
const std::string values_folder = "shard-0/values/";

void put_many(Rig& rig, std::uint64_t version = 1, std::size_t bytes = large) {
  for (std::uint64_t n = 0; n < many; ++n) rig.put_synced(n, version, noise(n + version, bytes));
  rig.rest();
}

/// Pushes the segments with large values out of the log.
void put_small_ones(Rig& rig) {
  for (std::uint64_t n = 0; n < 150; ++n) rig.put_synced(100'000, n + 1, noise(n, 2000));
  rig.erase(100'000);
  rig.rest();
}

std::uint16_t store_format(const Rig& rig) {
  return static_cast<std::uint16_t>((**rig.memory_table.get(Space::meta, "store/log"))[0]);
}

TEST_CASE("large values are written once, and the table holds only references") {
  Rig rig;
  rig.open_for_values();
  put_many(rig);
  CHECK(rig.disk.written_bytes() < many * large * 13 / 10);
  CHECK(rig.memory_table.used_bytes() < many * 300);
  CHECK(rig.store->status().value_bytes >= many * large);
  CHECK(store_format(rig) == 2);
  rig.close();
  rig.open();
  put_small_ones(rig);
  for (std::uint64_t n = 0; n < many; ++n) CHECK(value_at(*rig.store, n) == noise(n + 1, large));
  check_trees(*rig.store);
}

TEST_CASE("a store keeps its old format until value files are allowed and used") {
  Rig rig;
  rig.open_for_values();
  rig.put_synced(1, 1);
  rig.close();
  rig.open();
  put_many(rig);
  CHECK(store_format(rig) == 1);
  CHECK(rig.disk.used_bytes(values_folder) == 0);

  rig.store->set_packing({.allows_value_files = true});
  CHECK(value_at(*rig.store, 7) == noise(8, large));
  put_many(rig, 2);
  CHECK(rig.memory_table.used_bytes() < many * 300);
  check_trees(*rig.store);
}

TEST_CASE("the space of dead values returns by itself") {
  Rig rig;
  std::size_t bytes = large;
  bool is_rewritten = true;
  SUBCASE("through holes") {
    is_rewritten = false;
  }
  SUBCASE("values that share their blocks are moved") {
    bytes = 4200;
  }
  SUBCASE("without links and holes") {
    rig.disk.set_simple(true);
  }
  rig.open_for_values();
  put_many(rig, 1, bytes);
  put_small_ones(rig);
  const std::uint64_t written = rig.disk.written_bytes();
  for (std::uint64_t n = 0; n < many; ++n) {
    if (n % 4 != 0) rig.erase(n);
  }
  rig.rest();
  CHECK(rig.disk.used_bytes(values_folder) < many / 4 * bytes * 3 / 2 + rig.options.segment_bytes);
  CHECK((rig.disk.written_bytes() - written > many / 8 * bytes) == is_rewritten);
  for (std::uint64_t n = 0; n < many; n += 4) {
    CHECK(value_at(*rig.store, n) == noise(n + 1, bytes));
    rig.erase(n);
  }
  rig.rest();
  CHECK(rig.disk.used_bytes(values_folder) == 0);
  CHECK(rig.store->status().value_bytes + rig.store->status().dead_value_bytes == 0);
  CHECK(everything(*rig.store, Space::meta).size() == 2);  // store/log and store/sizes
}

TEST_CASE("under heavy writes, dead values wait only if the disk has much room") {
  for (const bool has_room : {true, false}) {
    Rig rig;
    rig.disk.set_capacity((has_room ? 100U : 16U) << 20);
    rig.use_runs(20'000);
    rig.open_for_values();
    const Bytes value(10'000, 'v');
    for (std::uint64_t n = 0; n < 512; ++n) rig.put_synced(n, 1, value);
    for (std::uint64_t n = 0; n < 512; n += 4) rig.put_synced(n, 2, value);
    rig.timers.advance(std::chrono::seconds(2));
    rig.settle();
    const std::uint64_t an_eighth = 512 * value.size() / 8;
    CHECK((rig.store->status().dead_value_bytes > an_eighth) == has_room);
    rig.rest();
    CHECK(rig.store->status().dead_value_bytes < an_eighth);
  }
}

TEST_CASE("deletes free a disk that large values have filled") {
  Rig rig;
  rig.disk.set_capacity(6U << 20);
  rig.open_for_values();
  std::uint64_t stored = 0;
  for (; rig.state() == StoreState::healthy && stored < 1000; ++stored) {
    // Another program takes the rest of the disk.
    if (stored == 140) rig.disk.set_capacity(rig.disk.used_bytes(""));
    rig.put_synced(stored, 1, noise(stored, large));
  }
  REQUIRE(rig.state() == StoreState::read_only);
  // Erasing absent keys frees no space, and these erasures fill more than one log segment.
  for (std::uint64_t n = 0; n < 20'000; ++n) {
    rig.erase(1'000'000 + n);
    if (n % 8 == 0) rig.settle();
  }
  rig.rest();
  CHECK(rig.store->synced() == rig.store->last());
  for (std::uint64_t n = 0; n < stored; n += 2) rig.erase(n);
  rig.rest();
  CHECK(rig.state() == StoreState::healthy);
  for (std::uint64_t n = 1; n < stored; n += 2) CHECK(value_at(*rig.store, n) == noise(n, large));
}

TEST_CASE("an outline needs no value file, and damage shows as a wrong checksum") {
  Rig rig;
  rig.open_for_values();
  put_many(rig);
  put_small_ones(rig);
  rig.close();
  auto contents = rig.disk.contents();
  const auto file = contents.lower_bound(values_folder);
  SUBCASE("a flipped bit") {
    file->second[file->second.size() / 2] ^= 1;
  }
  SUBCASE("a short file") {
    file->second.resize(100);
  }
  SUBCASE("a missing file") {
    contents.erase(file);
  }
  rig.disk.set_contents(contents);
  rig.open();
  std::size_t damaged = 0;
  for (std::uint64_t n = 0; n < many; ++n) {
    const Bytes key = record_key(n);
    const auto outline = rig.store->read_outline(key);
    REQUIRE(outline->is_outline);
    CHECK(*outline->value == record_bytes(key, 1, ""));
    const std::string value = value_at(*rig.store, n);
    CHECK((value == "damaged" || value == noise(n + 1, large)));
    damaged += value == "damaged" ? 1U : 0U;
  }
  CHECK(damaged > 0);
  check_skim_back(*rig.store, Space::records);
}

TEST_CASE("no value is given up because of a damaged list") {
  Rig rig;
  rig.open_for_values();
  put_many(rig);
  put_small_ones(rig);
  for (auto [key, value] : everything(*rig.store, Space::meta)) {
    if (!key.starts_with("store/value-list/")) continue;
    value[value.size() / 2] ^= 1;
    const Table::Entry entry{.space = Space::meta, .key = key, .value = value};
    REQUIRE(rig.memory_table.commit({&entry, 1}, std::nullopt));
  }
  for (std::uint64_t n = 0; n < many; n += 2) rig.erase(n);
  rig.rest();
  for (std::uint64_t n = 1; n < many; n += 2) CHECK(value_at(*rig.store, n) == noise(n + 1, large));
}

TEST_CASE("an overlay keeps a very large value that it has not copied") {
  Rig rig;
  rig.open_for_values();
  rig.put(1, 1, noise(1, 100'000));
  rig.put(2, 1, noise(2, 100'000));
  rig.put(2, 2, "small");
  CHECK(value_at(*rig.store, 1) == noise(1, 100'000));
  CHECK(value_at(*rig.store, 2) == "small");
  CHECK(rig.store->status().overlay_bytes > 200'000);
  rig.rest();
  CHECK(rig.store->read(Space::records, record_key(1))->take() ==
        record_bytes(record_key(1), 1, noise(1, 100'000)));
  CHECK(value_at(*rig.store, 1) == noise(1, 100'000));
}

TEST_CASE("compression follows the rules, and old values stay readable") {
  Rig rig;
  rig.open_for_values();
  const std::string text(3000, 'a');
  rig.put_synced(0, 1, text);
  for (const Compression method : {Compression::lz4, Compression::zstd}) {
    rig.store->set_packing({.compression_of = [method](Space, BytesView) { return method; }});
    rig.put_synced(std::to_underlying(method), 1, text);
  }
  rig.kill();
  rig.open();
  rig.rest();
  CHECK(rig.memory_table.used_bytes() < 4000);
  CHECK(store_format(rig) == 2);
  for (std::uint64_t n = 0; n < 3; ++n) CHECK(value_at(*rig.store, n) == text);
  check_skim_back(*rig.store, Space::records);
  check_trees(*rig.store);
}

}  // namespace
}  // namespace coterie
