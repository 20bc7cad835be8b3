#include <doctest/doctest.h>

#include "tests/unit/storage/rig.h"

namespace coterie {
namespace {

constexpr SecretKey first_key = {1};
constexpr SecretKey second_key = {2};
constexpr std::uint64_t secrets = 100;

std::string secret_of(std::uint64_t n) {
  return "TOP SECRET" + noise(n, n % 2 == 0 ? 20 : 20'000);
}

void put_secrets(Rig& rig) {
  Write hint{.space = Space::hints, .key = "a hint", .value = secret_of(1)};
  REQUIRE(rig.store->append({&hint, 1}));
  for (std::uint64_t n = 0; n < secrets; ++n) rig.put_synced(n, 1, secret_of(n));
}

void check_secrets(const Rig& rig) {
  for (std::uint64_t n = 0; n < secrets; ++n) CHECK(value_at(*rig.store, n) == secret_of(n));
  CHECK(**rig.store->get(Space::hints, "a hint") == secret_of(1));
  check_skim_back(*rig.store, Space::records);
  check_trees(*rig.store);
}

/// Returns all bytes of the files and of the table.
Bytes on_disk(const Rig& rig) {
  Bytes all;
  for (const auto& [name, content] : rig.disk.contents()) all += content;
  for (const Space space : {Space::records, Space::hints, Space::meta}) {
    REQUIRE(rig.memory_table.scan(space, {}, {}, [&](BytesView key, BytesView value) {
      all.append(key).append(value);
      return true;
    }));
  }
  return all;
}

TEST_CASE("a store with a key writes no plain value") {
  Rig rig;
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  CHECK(rig.store->status().encryption == Encryption::on);
  put_secrets(rig);
  CHECK_FALSE(on_disk(rig).contains("TOP SECRET"));
  rig.kill();
  rig.open_for_values();
  rig.rest();
  CHECK_FALSE(on_disk(rig).contains("TOP SECRET"));
  check_secrets(rig);
}

TEST_CASE("a wrong or missing key is named, and changes nothing") {
  Rig rig;
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  put_secrets(rig);
  rig.kill();
  const Bytes before = on_disk(rig);
  rig.options.encryption.keys = {second_key};
  CHECK(rig.try_open().error().message.contains("a key that is not in storage.key_file"));
  rig.options.encryption.keys = {};
  CHECK(rig.try_open().error().message.contains("storage.key_file is not set"));
  CHECK(on_disk(rig) == before);
}

TEST_CASE("turning encryption on leaves no plain value behind, and takes none afterwards") {
  Rig rig;
  rig.open_for_values();
  put_secrets(rig);
  rig.kill();
  REQUIRE(on_disk(rig).contains("TOP SECRET"));
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  CHECK(rig.store->status().encryption == Encryption::converting);
  check_secrets(rig);
  rig.rest();
  CHECK(rig.store->status().encryption == Encryption::on);
  CHECK(rig.store->status().compaction.state == Compaction::State::done);
  CHECK_FALSE(on_disk(rig).contains("TOP SECRET"));
  check_secrets(rig);
  SUBCASE("in the same run") {}
  SUBCASE("after a restart") {
    rig.close();
    rig.open_for_values();
    check_secrets(rig);
  }

  const Bytes key = record_key(0);
  const Bytes forged = record_bytes(key, 2, "forged");
  const Table::Entry entry{.key = key, .value = forged};
  REQUIRE(rig.memory_table.commit({&entry, 1}, std::nullopt));
  CHECK(value_at(*rig.store, 0) == "damaged");
}

TEST_CASE("a write right after a clean start does not delay the encryption of old data") {
  Rig rig;
  rig.open_for_values();
  put_secrets(rig);
  rig.close();
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  rig.put_synced(secrets, 1, "new");
  for (Duration passed{}; passed < rig.options.overlay_age / 4; passed += limits::reseal_pause) {
    rig.settle();
    rig.timers.advance(limits::reseal_pause);
  }
  CHECK(rig.store->status().encryption == Encryption::on);
}

TEST_CASE("a plain value of the replayed log does not hide among encrypted ones in a file") {
  Rig rig;
  rig.open_for_values();
  put_secrets(rig);
  rig.rest();
  rig.put_synced(secrets, 1, "TOP SECRET" + noise(1, 5000));
  rig.kill();
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  rig.rest();
  CHECK(rig.store->status().encryption == Encryption::on);
  CHECK_FALSE(on_disk(rig).contains("TOP SECRET"));
}

TEST_CASE("a new key on a full disk costs the log none of its segments") {
  Rig rig;
  rig.open_for_values();
  rig.put_synced(0, 1, secret_of(0));
  rig.close();
  rig.disk.set_capacity(0);
  rig.options.encryption.keys = {first_key};
  for (int start = 0; start < 3; ++start) {
    rig.open_for_values();
    CHECK(rig.store->status().damaged.empty());
    rig.erase(1);
    rig.rest();
    CHECK(rig.store->synced() == rig.store->last());
    rig.kill();
  }
}

TEST_CASE("after a change of the key, one start is enough to do without the old key") {
  Rig rig;
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  put_secrets(rig);
  rig.close();
  const Bytes old_keys(**rig.memory_table.get(Space::meta, DataKeys::meta_key));
  rig.options.encryption.keys = {second_key, first_key};
  rig.open_for_values();
  rig.kill();
  rig.options.encryption.keys = {first_key};
  CHECK_FALSE(rig.try_open());
  rig.options.encryption.keys = {second_key};
  rig.open_for_values();
  rig.rest();
  CHECK(rig.store->status().encryption == Encryption::on);
  check_secrets(rig);
  rig.close();

  // The old key and an old copy of the data keys open no value any more.
  const Table::Entry entry{.space = Space::meta, .key = DataKeys::meta_key, .value = old_keys};
  REQUIRE(rig.memory_table.commit({&entry, 1}, std::nullopt));
  rig.options.encryption.keys = {first_key};
  rig.open_for_values();
  for (std::uint64_t n = 0; n < secrets; ++n) CHECK(value_at(*rig.store, n) == "damaged");
}

}  // namespace
}  // namespace coterie
