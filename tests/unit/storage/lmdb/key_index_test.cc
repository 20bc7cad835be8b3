#include "storage/runs/key_index.h"

#include <cstddef>

#include "base/env/posix/posix_file.h"
#include "storage/lmdb/layout.h"
#include "storage/lmdb/lmdb_files.h"
#include "tests/unit/storage/runs/table_world.h"
#include "tests/unit/storage/temporary_directory.h"

namespace coterie::runs::key_index_test {
namespace {

struct OnLmdb {
  TemporaryDirectory directory;
  std::unique_ptr<PosixFileSystem> disk = *PosixFileSystem::open(directory.path);
  LmdbFiles files{directory.path};
};

/// A table with one file. Half of its keys share their first 40 bytes, and some values have pages
/// of their own.
struct World : OnLmdb, TableWorld {
  static constexpr std::size_t keys = 4000;

  explicit World(std::uint64_t index_bytes = 1U << 20) : TableWorld(*disk, files) {
    options.merges = {};
    options.index_bytes = index_bytes;
    open();
    Changes changes;
    for (std::uint64_t number = 0; number < keys; ++number) {
      const Bytes key = Bytes(number % 2 * 40, 'k') + spread_key(number);
      changes[{Space::records, key}] = key + Bytes(number % 100 == 0 ? 3000 : 50, 'v');
    }
    commit(changes);
  }

  [[nodiscard]] const RunFile& run_file() const {
    return *table->version()->runs(Space::records).front().pieces.front().file;
  }
  [[nodiscard]] std::unique_ptr<File> open_file() const {
    return *disk->open(run_file().path(), FileSystem::Mode::read_write);
  }

  /// After this, only the index can find a key.
  void wipe_branches() const {
    const auto file = open_file();
    for (std::size_t at = 0; at < *file->size(); at += lmdb::smallest_page_bytes) {
      const Bytes flags = *file->read_at(at + offsetof(lmdb::PageHead, flags), 2);
      if (ByteReader(flags).u16() != lmdb::branch_page) continue;
      REQUIRE(file->write_at(at, Bytes(lmdb::smallest_page_bytes, '\0')));
    }
  }

  /// Returns how many keys a get finds. It must report damage for the others.
  [[nodiscard]] std::size_t found() const {
    std::size_t count = 0;
    for (const auto& [place, value] : model) {
      const auto got = table->get(place.first, place.second);
      REQUIRE((got ? *got == value : got.error().code == ErrorCode::corrupt));
      if (got) ++count;
    }
    return count;
  }
};

TEST_CASE("the index of a new file finds nearly all keys without the tree") {
  const World world;
  world.wipe_branches();
  CHECK(world.found() >= World::keys * 99 / 100);
}

TEST_CASE("after a start, an index is empty, and learns the keys that are read") {
  World world;
  world.open();
  SUBCASE("before the reads") {
    world.wipe_branches();
    CHECK(world.found() == 0);
  }
  SUBCASE("after them") {
    CHECK(world.found() == World::keys);
    world.wipe_branches();
    CHECK(world.found() >= World::keys * 99 / 100);
  }
}

TEST_CASE("indexes stay within their memory, and a merged file gives its part back") {
  constexpr std::uint64_t index_bytes = World::keys * 16 / 3;
  CHECK_FALSE(World(index_bytes).run_file().index().is_in_use());
  CHECK(World(0).found() == World::keys);
  World world(5 * index_bytes / 2);
  for (int round = 0; round < 3; ++round) {
    world.compact();
    CHECK(world.run_file().index().is_in_use());
  }
}

TEST_CASE("wrong places in an index change no result") {
  World world;
  world.open();
  const RunFile& file = world.run_file();
  for (const auto& [place, value] : world.model) {
    file.index().add(hash64(place.second), 1 + world.random.below(file.facts().file_bytes / 2));
  }
  CHECK(world.found() == World::keys);
  CHECK_FALSE(file.is_damaged());
}

TEST_CASE("a file that is cut short under its index causes errors, and no crash") {
  const World world;
  REQUIRE(world.open_file()->truncate(2 * lmdb::smallest_page_bytes));
  CHECK(world.found() == 0);
}

TEST_CASE("an entry that the index finds must pass its checksum") {
  const World world;
  const Bytes key = Bytes(40, 'k') + spread_key(7);
  const auto file = world.open_file();
  // The key lies in a leaf before its head and its value, which repeats the key.
  constexpr std::size_t head_bytes = 6;
  const Bytes all = *file->read_at(0, *file->size());
  const std::size_t value_at = all.rfind(world.model.at({Space::records, key}));
  REQUIRE(all.substr(value_at - head_bytes - key.size(), key.size()) == key);
  REQUIRE(file->write_at(value_at - 1, Bytes(1, static_cast<char>(all[value_at - 1] ^ 1))));
  CHECK(world.found() == World::keys - 1);
}

}  // namespace
}  // namespace coterie::runs::key_index_test
