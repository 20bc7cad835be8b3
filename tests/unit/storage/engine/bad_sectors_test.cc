#include <doctest/doctest.h>

#include <algorithm>

#include "storage/records/key.h"
#include "tests/unit/storage/rig.h"

namespace coterie::bad_sectors_test {
namespace {

constexpr std::uint64_t count = 4;

std::string content_of(std::uint64_t n) {
  return noise(n + 1, 10'000);
}

void fill(Rig& rig) {
  rig.open_for_values();
  for (std::uint64_t n = 0; n < count; ++n) rig.put_synced(n, 1, content_of(n));
}

/// Returns the last file that has this value, and the offset of the value's middle.
std::pair<std::string, std::uint64_t> place_of(const Rig& rig, std::uint64_t n) {
  const std::string value = content_of(n);
  std::pair<std::string, std::uint64_t> out;
  for (const auto& [path, bytes] : rig.disk.contents()) {
    if (bytes.contains(value)) out = {path, bytes.find(value) + value.size() / 2};
  }
  return out;
}

void refill(Rig& rig, std::uint64_t n) {
  const Bytes key = record_key(n);
  Write write{.space = Space::records,
              .key = key,
              .value = record_bytes(key, 1, content_of(n)),
              .replaces_damaged = true};
  REQUIRE(rig.store->append({&write, 1}));
}

TEST_CASE("bad sectors: an unreadable value counts as damaged, and hides no other record") {
  Rig rig;
  fill(rig);
  rig.rest();
  const auto [path, at] = place_of(rig, 1);
  rig.disk.set_unreadable(path, at, 1);
  SUBCASE("in the same run") {}
  SUBCASE("after a restart, while the file is still a part of the log") {
    rig.close();
    rig.open_for_values();
    CHECK(rig.store->status().damaged.empty());
  }
  CHECK(value_at(*rig.store, 1) == "damaged");
  CHECK(everything(*rig.store, Space::records).size() == count);
  check_skim_back(*rig.store, Space::records);
  refill(rig, 1);
  rig.rest();
  rig.kill();
  rig.open_for_values();
  for (std::uint64_t n = 0; n < count; ++n) CHECK(value_at(*rig.store, n) == content_of(n));
  check_trees(*rig.store);
}

TEST_CASE("bad sectors: encryption waits for an unreadable record") {
  Rig rig;
  fill(rig);
  rig.close();
  const auto [path, at] = place_of(rig, 1);
  rig.disk.set_unreadable(path, at, 1);
  rig.options.encryption.keys = {SecretKey{1}};
  rig.open_for_values();
  rig.rest();
  CHECK(rig.store->status().waits_for_refill);
  SUBCASE("until it is refilled") {
    refill(rig, 1);
  }
  SUBCASE("until the disk reads it again") {
    rig.disk.set_unreadable(path, 0, 0);
  }
  rig.rest();
  CHECK_FALSE(rig.store->status().waits_for_refill);
  CHECK(rig.store->status().encryption == Encryption::on);
  CHECK(place_of(rig, 1).first.empty());
  for (std::uint64_t n = 0; n < count; ++n) CHECK(value_at(*rig.store, n) == content_of(n));
}

TEST_CASE("bad sectors: no write of the log is lost unnoticed") {
  for (std::uint64_t at = 0; at < 60'000; at += 4096) {
    CAPTURE(at);
    Rig rig;
    fill(rig);
    rig.kill();
    const std::string path = place_of(rig, 0).first;
    rig.disk.set_unreadable(path, at, 1);
    rig.open_for_values();
    const auto damaged = rig.store->status().damaged;
    if (at > 50'000) CHECK(damaged.empty());  // the log ends before this page
    for (std::uint64_t n = 0; n < count; ++n) {
      if (value_at(*rig.store, n) == content_of(n)) continue;
      const Bytes key = record_key(n);
      CHECK(std::ranges::any_of(damaged, [&key](PartitionId partition) {
        const auto [from, to] = range_of(partition, rig_partitions);
        return from <= key && (to.empty() || key < to);
      }));
    }
    // If the disk reads the page again, its old batches must not displace newer ones.
    rig.put_synced(count, 1, "later");
    rig.kill();
    if (rig.disk.contents().contains(path)) rig.disk.set_unreadable(path, 0, 0);
    rig.open_for_values();
    CHECK(value_at(*rig.store, count) == "later");
  }
}

TEST_CASE("bad sectors: the log is not given up while the whole disk is away") {
  Rig rig;
  fill(rig);
  rig.kill();
  const std::string path = place_of(rig, 0).first;
  rig.disk.set_unreadable(path, 0, UINT32_MAX);
  CHECK_FALSE(rig.try_open());
  rig.disk.set_unreadable(path, 0, 0);
  rig.open_for_values();
  for (std::uint64_t n = 0; n < count; ++n) CHECK(value_at(*rig.store, n) == content_of(n));
}

}  // namespace
}  // namespace coterie::bad_sectors_test
