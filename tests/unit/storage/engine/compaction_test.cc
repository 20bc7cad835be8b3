#include <doctest/doctest.h>
#include <sys/stat.h>

#include <filesystem>
#include <map>

#include "base/random.h"
#include "storage/table/lmdb_table.h"
#include "tests/unit/storage/rig.h"
#include "tests/unit/storage/temporary_directory.h"

// Tests of the disk space that an LMDB table takes and gives back.

namespace coterie::compaction_test {

namespace {

constexpr std::uint64_t mib = 1U << 20;
using Contents = std::map<std::pair<Space, Bytes>, Bytes>;
using Changes = std::map<std::pair<Space, Bytes>, std::optional<Bytes>>;

std::unique_ptr<LmdbTable> open_table(const std::string& directory,
                                      std::uint64_t map_bytes = 256 * mib) {
  auto table = LmdbTable::open({.directory = directory, .map_bytes = map_bytes});
  REQUIRE_MESSAGE(table, (table ? "" : table.error().message));
  return std::move(*table);
}

Contents contents_of(Table& table) {
  Contents all;
  for (std::size_t number = 1; number <= spaces; ++number) {
    const auto space = static_cast<Space>(number);
    REQUIRE(table.scan(space, {}, {}, [&](BytesView key, BytesView value) {
      all[{space, Bytes(key)}] = value;
      return true;
    }));
  }
  return all;
}

/// A table, and what it should contain.
struct World {
  TemporaryDirectory directory;
  std::unique_ptr<LmdbTable> table = open_table(directory.path);
  Contents model;
  LogPosition position;
  Random random{7};

  void commit(const Changes& changes) {
    std::vector<Table::Entry> entries;
    for (const auto& [where, value] : changes) {
      entries.push_back({.space = where.first, .key = where.second, .value = value});
      value ? (void)(model[where] = *value) : (void)model.erase(where);
    }
    position.value += 1;
    REQUIRE(table->commit(entries, position));
  }

  /// Writes or erases `count` keys out of 400 in each space. Only records have large values.
  void change(int count, double erased_share) {
    Changes changes;
    for (int i = 0; i < count; ++i) {
      const auto space = static_cast<Space>(random.chance(0.5) ? 1 : 1 + random.next() % spaces);
      auto& value = changes[{space, std::to_string(random.next() % 400)}];
      const std::size_t bytes = random.next() % (space == Space::records ? 60000 : 300);
      value = Bytes(bytes, static_cast<char>(random.next()));
      if (random.chance(erased_share)) value.reset();
    }
    commit(changes);
  }

  /// Checks the files as a crash would leave them now.
  void check_after_crash() const {
    const TemporaryDirectory image;
    std::filesystem::copy(directory.path, image.path, std::filesystem::copy_options::recursive);
    const auto reopened = open_table(image.path);
    CHECK(*reopened->position() == position);
    CHECK((contents_of(*reopened) == model));
    CHECK_FALSE(std::filesystem::exists(image.path + "/compacting"));
  }

  [[nodiscard]] std::uint64_t bytes_on_disk() const {
    struct stat facts {};
    REQUIRE(::stat((directory.path + "/data.mdb").c_str(), &facts) == 0);
    return static_cast<std::uint64_t>(facts.st_blocks) * 512;
  }
};

}  // namespace

TEST_CASE("a compaction keeps all commits between its steps, and a crash after any step") {
  World world;
  world.change(3000, 0);
  world.change(3000, 0.5);
  const auto before = world.table->sizes();
  int steps = 0;
  for (double progress = 0; progress < 1; ++steps) {
    REQUIRE(steps < 100);
    const auto stepped = world.table->compact_step();
    REQUIRE_MESSAGE(stepped, (stepped ? "" : stepped.error().message));
    progress = *stepped;
    world.check_after_crash();
    world.change(30, 0.5);
    CHECK((contents_of(*world.table) == world.model));
  }
  CHECK(steps > 8);
  world.check_after_crash();
  CHECK(before.reclaimable_bytes > before.file_bytes / 2);
  CHECK(world.bytes_on_disk() < before.file_bytes * 2 / 3);
}

TEST_CASE("a cancelled compaction leaves nothing, and the next one begins anew") {
  World world;
  world.change(1000, 0);
  for (int step = 0; step < 3; ++step) REQUIRE(world.table->compact_step());
  world.table->cancel_compaction();
  CHECK_FALSE(std::filesystem::exists(world.directory.path + "/compacting"));
  world.change(1000, 0.5);
  while (world.table->compact_step().value() < 1) world.table->end_read();
  world.check_after_crash();
}

TEST_CASE("a compaction says that it has no room, also if the room runs out on the way") {
  const TemporaryDirectory directory;
  const auto table = open_table(directory.path, 4 * mib);
  const auto put = [&](BytesView value) {
    const Table::Entry entry{.space = Space::records, .key = "key", .value = value};
    return table->commit({&entry, 1}, std::nullopt);
  };
  REQUIRE(put("small"));
  REQUIRE(table->compact_step());
  REQUIRE(!put(Bytes(5 * mib, 'x')));
  const auto step = table->compact_step();
  REQUIRE(!step);
  CHECK(step.error().message.contains("no room for a copy"));
}

TEST_CASE("a table counts the gaps that smaller values leave, also after a restart") {
  World world;
  for (const std::size_t bytes : {500U, 10U}) {
    Changes changes;
    for (int i = 0; i < 4000; ++i) changes[{Space::records, std::to_string(i)}] = Bytes(bytes, 'v');
    world.commit(changes);
    CHECK((world.table->sizes().gap_bytes > mib) == (bytes == 10));
  }
  const auto before = world.table->sizes();
  world.table.reset();
  world.table = open_table(world.directory.path);
  CHECK(world.table->sizes().gap_bytes == before.gap_bytes);
  while (world.table->compact_step().value() < 1) world.table->end_read();
  const std::uint64_t expected_bytes = before.file_bytes - before.reclaimable_bytes;
  CHECK(expected_bytes < mib / 4);
  CHECK(world.table->sizes().file_bytes < expected_bytes + mib / 8);
}

TEST_CASE("stores compact one after the other, and first apply their latest deletes") {
  const std::array<TemporaryDirectory, 2> directories;
  const std::array tables = {open_table(directories[0].path), open_table(directories[1].path)};
  std::array<Rig, 2> rigs;
  const auto turn = std::make_shared<std::atomic<bool>>();
  for (std::size_t i = 0; i < 2; ++i) {
    Rig& rig = rigs[i];
    rig.table = tables[i].get();
    rig.options.overlay_records = 1000;
    rig.open();
    for (std::uint64_t number = 0; number < 20; ++number) rig.put(number, 1, Bytes(100000, 'v'));
    rig.close();
    rig.open();
    for (std::uint64_t number = 1; number < 20; ++number) rig.erase(number);
    rig.store->compact(turn);
  }
  const auto state_after_waiting = [](Rig& rig) {
    for (int look = 0; look < 3; ++look) {
      rig.timers.advance(std::chrono::milliseconds(50));
      rig.settle();
    }
    return rig.store->status().compaction.state;
  };
  *turn = true;
  CHECK(state_after_waiting(rigs[0]) == Compaction::State::waiting);
  *turn = false;
  for (Rig& rig : rigs) {
    rig.put_synced(30, 1);
    REQUIRE(state_after_waiting(rig) == Compaction::State::done);
    CHECK(rig.store->status().compaction.bytes_before > 2000000);
    CHECK(rig.store->status().compaction.bytes_after < 300000);
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records).size() == 2);
    check_trees(*rig.store);
  }
}

}  // namespace coterie::compaction_test
