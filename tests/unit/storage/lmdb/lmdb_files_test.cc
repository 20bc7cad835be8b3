#include "storage/lmdb/lmdb_files.h"

#include <lmdb.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <fstream>

#include "base/env/posix/descriptors.h"
#include "base/env/posix/posix_file.h"
#include "storage/lmdb/environment.h"
#include "tests/scale.h"
#include "tests/unit/storage/runs/damage_check.h"
#include "tests/unit/storage/temporary_directory.h"

// Tests of a table of runs on real files.

/// UBSan opens a pipe to check the object of a virtual call, and reports an error if it gets none.
/// So pipes may exceed the limit of descriptors that a test has set. The table opens no pipe.
extern "C" int pipe(int ends[2]) noexcept {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  coterie::raise_descriptor_limit();
  const int result = ::pipe2(ends, 0);
  ::setrlimit(RLIMIT_NOFILE, &limit);
  return result;
}

namespace coterie::runs::lmdb_test {
namespace {

namespace fs = std::filesystem;
constexpr std::size_t page_bytes = 4096;

struct OnLmdb {
  TemporaryDirectory directory;
  std::unique_ptr<PosixFileSystem> disk = *PosixFileSystem::open(directory.path);
  LmdbFiles files{directory.path};
};

struct World : OnLmdb, TableWorld {
  World() : TableWorld(*disk, files) { options.merges = {}; }

  [[nodiscard]] std::string path_of(const std::string& name) const {
    return directory.path + "/" + name;
  }

  [[nodiscard]] std::string file_of_run(std::size_t age) const {
    return path_of(table->version()->runs(Space::records)[age].pieces.front().file->path());
  }

  /// Writes the model as a `data.mdb` of the releases up to 0.3.0, with their flags and databases.
  void write_old_file(std::uint16_t format) {
    fs::create_directory(path_of("table"));
    MDB_env* raw = nullptr;
    REQUIRE(mdb_env_create(&raw) == 0);
    const lmdb::Environment environment(raw);
    REQUIRE(mdb_env_set_maxdbs(raw, 6) == 0);
    REQUIRE(mdb_env_set_mapsize(raw, std::size_t{1} << 32) == 0);
    REQUIRE(mdb_env_open(raw, path_of("table").c_str(), MDB_NOTLS, 0640) == 0);
    lmdb::Transaction transaction;
    REQUIRE(lmdb::begin(raw, 0, transaction) == 0);
    const auto put = [&](const char* name, BytesView key, BytesView value) {
      MDB_dbi database = 0;
      MDB_val of_key = lmdb::borrow(key);
      MDB_val of_value = lmdb::borrow(value);
      REQUIRE(mdb_dbi_open(transaction.get(), name, MDB_CREATE, &database) == 0);
      REQUIRE(mdb_put(transaction.get(), database, &of_key, &of_value, 0) == 0);
    };
    constexpr std::array names = {"records", "trees", "hints", "acceptors", "meta"};
    for (MDB_dbi database = 0; const char* name : names) {
      REQUIRE(mdb_dbi_open(transaction.get(), name, MDB_CREATE, &database) == 0);
    }
    for (const auto& [place, value] : model) put(names[index_of(place.first)], place.second, value);
    Bytes numbers;
    ByteWriter(numbers).u16(format);
    ByteWriter(numbers).u64(position.value);
    put("table", "format", BytesView(numbers).substr(0, 2));
    put("table", "position", BytesView(numbers).substr(2));
    REQUIRE(lmdb::commit(std::move(transaction)) == 0);
  }
};

/// Sets the process's limit of file descriptors while it exists.
struct DescriptorLimit {
  explicit DescriptorLimit(rlim_t most) {
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
    const rlimit lower{.rlim_cur = most, .rlim_max = before.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &lower) == 0);
  }
  ~DescriptorLimit() { ::setrlimit(RLIMIT_NOFILE, &before); }
  DescriptorLimit(const DescriptorLimit&) = delete;
  DescriptorLimit& operator=(const DescriptorLimit&) = delete;

  rlimit before{};
};

void overwrite(const std::string& path, std::size_t at, const Bytes& bytes) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(static_cast<std::streamoff>(at)) << bytes;
}

}  // namespace

TEST_CASE("a table in LMDB files keeps values of all sizes over merges and openings") {
  World world;
  world.options.merges = {.file_bytes = 3U << 20, .step_bytes = 1U << 20};
  world.open();
  for (int round = 0; round < 8; ++round) {
    Changes changes = world.draw(300, 600, 0.2);
    for (auto& [place, value] : changes) {
      if (value && world.random.chance(0.1)) value->append(world.random.below(120'000), 'l');
    }
    changes[{Space::hints, Bytes(limits::table_key_bytes, 'k')}] = std::to_string(round);
    world.commit(changes);
    world.rest();
    if (round % 3 == 0) world.open();
    world.check_contents();
    world.check_descending();
  }
  world.check_keys(600);
  world.check_no_leftovers();
}

TEST_CASE("the pages of a run are full") {
  World world;
  world.open();
  Changes changes;
  for (std::uint64_t number = 0; number < 30'000; ++number) {
    changes[{Space::records, spread_key(number)}] = Bytes(170, 'v');
  }
  world.commit(changes);
  CHECK(world.table->sizes().file_bytes < 30'000 * (8 + 170 + 18) * 104 / 100);
  // This scan is so long that it reads ahead, down to the start of the file.
  world.check_descending();
}

TEST_CASE("the estimate of a file's size holds for values of all sizes") {
  World world;
  world.open();
  for (const std::size_t bytes : {0U, 300U, 1020U, 1400U, 2000U, 2100U, 4090U, 9000U}) {
    CAPTURE(bytes);
    Changes changes;
    for (std::uint64_t number = 0; number < 300; ++number) {
      changes[{Space::records, spread_key(number)}] = Bytes(bytes, 'v');
    }
    world.commit(changes);
    const FileFacts& facts = world.table->version()->runs(Space::records)[0].files()[0]->facts();
    CHECK(facts.file_bytes <= facts.entry_bytes * 9 / 8 + limits::run_file_overhead_bytes);
    CHECK(facts.file_bytes >= facts.entry_bytes * 9 / 10);
  }
}

TEST_CASE("a damaged key or name in the table of an earlier release drops no other entry") {
  World world;
  for (int i = 1000; i < 2000; ++i) world.model[{Space::records, "key" + std::to_string(i)}] = "v";
  world.write_old_file(1);
  const auto file = *world.disk->open("table/data.mdb", FileSystem::Mode::read_write);
  const Bytes whole = *file->read_at(0, *file->size());
  for (const auto& [good, bad] : {std::pair("key1234", "key1834"),
                                  {"key1234", "zey1234"},
                                  {"records", "recordz"},
                                  {"table", "tablf"}}) {
    CAPTURE(bad);
    world.table.reset();
    Bytes damaged = whole;
    damaged.replace(whole.find(good), std::strlen(good), bad);
    REQUIRE(file->write_at(0, damaged));
    REQUIRE(world.try_open().has_value() == BytesView(good).starts_with("key"));
    if (world.table == nullptr) continue;
    // A scan that ends below the damaged key must not pass over the good keys behind it.
    CHECK(
        !world.table->scan(Space::records, "key1200", "key1300", [](auto, auto) { return true; }));
    CHECK(world.table->compact_step().error().code == ErrorCode::corrupt);
  }
}

TEST_CASE("a descending scan of the table of an earlier release skips no key after a damaged one") {
  World world;
  for (int i = 1000; i < 2000; ++i) world.model[{Space::records, "key" + std::to_string(i)}] = "v";
  world.write_old_file(1);
  const auto file = *world.disk->open("table/data.mdb", FileSystem::Mode::read_write);
  const std::size_t at = file->read_at(0, *file->size())->find("key1234");
  for (const BytesView bad : {"key1034", "key1236", "key1834", "aey1234", "zey1234"}) {
    world.table.reset();
    REQUIRE(file->write_at(at, bad));
    world.open();
    CAPTURE(bad);
    CHECK(!world.table->scan_in(ScanOrder::descending, Space::records, "key1200", "key1300",
                                [](auto, auto) { return true; }));
    for (int to = 1230; to < 1240; ++to)
      check_damaged_descending(world, "key" + std::to_string(to), 1);
  }
}

TEST_CASE("the table of an earlier release serves, changes its format, and is converted") {
  World world;
  world.model = changed({}, world.draw(5000, 5000, 0));
  world.position = {41};
  world.write_old_file(1);
  fs::create_directory(world.path_of("table/compacting"));
  std::ofstream(world.path_of("table/compacting/data.mdb")) << "an unfinished copy";
  world.open();
  world.rest();
  world.check_contents();
  CHECK(world.files.open_main("table/data.mdb")->format == 1);
  CHECK(*world.disk->list("table") == std::vector<std::string>{"data.mdb"});

  world.commit(world.draw(500, 5000, 0.5));
  world.check_contents();
  world.check_descending();
  for (std::uint64_t number = 0; number < 50; ++number)
    world.check_descending({}, spread_key(number), 3);
  CHECK(world.files.open_main("table/data.mdb")->format == 2);
  world.open();
  world.check_keys(5000);
  CHECK(world.table->sizes().has_old_file);

  world.compact();
  CHECK_FALSE(world.table->sizes().has_old_file);
  CHECK(world.files.open_main("table/data.mdb")->parts.empty());
  world.open();
  world.check_contents();
}

TEST_CASE("a table of a newer format is refused") {
  World world;
  world.write_old_file(3);
  const auto opened = world.try_open();
  REQUIRE(!opened);
  CHECK(opened.error().code == ErrorCode::unsupported_version);
  CHECK(opened.error().message.contains("newer coterie-node"));
}

TEST_CASE("a damaged page of an LMDB file neither ends the process nor uncovers an older value") {
  constexpr std::uint64_t keys = 1500;
  World world;
  world.open();
  write_three_runs(world, keys);
  const std::string victim = world.file_of_run(1);
  const std::uint64_t pages = fs::file_size(victim) / page_bytes;
  world.table.reset();
  fs::copy(world.path_of("table"), world.path_of("whole"));
  std::size_t missing = 0;
  for (std::uint64_t trial = 0; trial < (test::is_small() ? 4 : 12) * (pages - 2); ++trial) {
    CAPTURE(trial);
    world.table.reset();
    fs::remove_all(world.path_of("table"));
    fs::copy(world.path_of("whole"), world.path_of("table"));
    // The kinds of damage: zeros, a page of noise, a byte in the page's header, any byte.
    const std::uint64_t kind = trial / (pages - 2) % 4;
    Bytes bytes(kind < 2 ? page_bytes : 1, '\0');
    for (char& byte : bytes) byte = kind == 0 ? '\0' : static_cast<char>(world.random.next());
    const std::uint64_t at = kind < 2 ? 0 : world.random.below(kind == 2 ? 24 : page_bytes);
    std::fstream file(victim, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(static_cast<std::streamoff>((2 + trial % (pages - 2)) * page_bytes + at)) << bytes;
    file.close();
    world.open();
    missing += check_damaged(world, keys);
  }
  CHECK(missing > 0);
}

TEST_CASE("damage to the first pages of a file costs no entry") {
  World world;
  world.open();
  write_three_runs(world, 300);
  // This file has several transactions, large values, and a filter with pages of its own.
  Changes changes{{{Space::meta, "own"}, "state"}};
  for (std::uint64_t number = 300; number < 2000; ++number) {
    changes[{Space::records, spread_key(number)}] = Bytes(number % 4 == 0 ? 6000 : 20, 'v');
  }
  world.commit(changes);
  for (std::size_t page = 0; page < 3; ++page) {
    CAPTURE(page);
    world.table.reset();
    const auto names = world.disk->list("table");
    for (const std::string& name : *names) {
      const std::string path = world.path_of("table/" + name);
      // A later transaction uses page 2 again, so it may be a leaf of the large file.
      if (!name.ends_with(".mdb") || (page == 2 && fs::file_size(path) > 1U << 20)) continue;
      overwrite(path, page * page_bytes, Bytes(page_bytes, '\0'));
    }
    world.open();
    CHECK_FALSE(world.table->has_new_losses());
    world.check_contents();
    world.check_no_leftovers();
  }
}

TEST_CASE("no flipped bit in LMDB's description of a file costs an entry") {
  constexpr std::size_t described_bytes = 152;
  World world;
  world.open();
  world.commit({{{Space::meta, "own"}, "state"}});
  for (std::size_t at = 0; at < 2 * described_bytes; at += test::is_small() ? 5U : 1U) {
    CAPTURE(at);
    const std::string path = world.table->version()->runs(Space::meta)[0].files()[0]->path();
    world.table.reset();
    const auto file = *world.disk->open(path, FileSystem::Mode::read_write);
    const std::size_t offset = at / described_bytes * page_bytes + at % described_bytes;
    Bytes byte = *file->read_at(offset, 1);
    byte[0] ^= 16;  // in one place, this makes the page size 0
    REQUIRE(file->write_at(offset, byte));
    world.open();
    world.compact();
    world.check_contents();
  }
}

TEST_CASE("a file that is missing or cut short is given up if other nodes have copies") {
  constexpr std::uint64_t keys = 1500;
  World world;
  world.options.has_other_copies = true;
  world.open();
  write_three_runs(world, keys);
  const std::string oldest = world.file_of_run(2);
  const std::string victim = world.file_of_run(1);
  world.table.reset();
  std::size_t lost_most = keys;
  SUBCASE("missing") {
    fs::remove(oldest);
  }
  SUBCASE("empty") {
    fs::resize_file(oldest, 0);
  }
  SUBCASE("without its last page") {
    fs::resize_file(victim, fs::file_size(victim) - page_bytes);
    lost_most = keys / 4;
  }
  world.open();
  const auto losses = world.table->take_losses();
  REQUIRE(!losses.empty());
  std::size_t lost = 0;
  for (std::uint64_t number = 0; number < keys; ++number) {
    const Bytes key = spread_key(number);
    const auto got = world.table->get(Space::records, key);
    REQUIRE(got);
    if (is_right_or_noticed(world, key, *got)) continue;
    REQUIRE((!*got && losses.front().from <= key && key < losses.back().to));
    ++lost;
  }
  CHECK(lost > 0);
  CHECK(lost < lost_most);
}

TEST_CASE("a small file that is missing erases no older data, so it can be put back") {
  World world;
  world.options.has_other_copies = true;
  world.open();
  write_three_runs(world, 1500);
  world.commit(world.draw(20, 1500, 0.5));
  const std::string victim = world.file_of_run(0);
  fs::rename(victim, world.path_of("away"));
  const auto opened = world.try_open();
  REQUIRE(!opened);
  CHECK(opened.error().code == ErrorCode::corrupt);
  fs::rename(world.path_of("away"), victim);
  world.open();
  world.check_contents();
}

TEST_CASE("a table that loses the shard's own state is beyond repair, and asks for a new start") {
  World world;
  world.options.has_other_copies = true;
  world.open();
  world.commit({{{Space::meta, "own"}, "state"}});
  const std::string path = world.table->version()->runs(Space::meta)[0].files()[0]->path();
  overwrite(world.path_of(path), 3 * page_bytes, Bytes(page_bytes, '\0'));
  CHECK(!world.table->get(Space::meta, "own"));
  CHECK(!world.table->step());
  CHECK(world.table->is_beyond_repair());
  CHECK(world.table->has_new_losses());
}

TEST_CASE("the files of a table take no descriptors") {
  World world;
  world.options.merges.file_bytes_most = 1000;
  world.open();
  const std::uint64_t before = descriptor_use().open;
  world.commit(world.draw(1000, 1000, 0));
  REQUIRE(world.disk->list("table")->size() > 30);
  world.open();
  CHECK(descriptor_use().open <= before);
  world.check_contents();
}

TEST_CASE("without descriptors, a table refuses commits and merges, and goes on later") {
  World world;
  world.open();
  // Each round leaves one more descriptor, so the lack strikes at another call.
  for (std::size_t left = 0; left < 5; ++left) {
    CAPTURE(left);
    world.commit(world.draw(100, 300, 0.2));
    const DescriptorLimit limit(descriptor_use().open + 16);
    std::vector<std::unique_ptr<File>> taken;
    while (auto file = world.disk->open("table/manifest", FileSystem::Mode::read)) {
      taken.push_back(*std::move(file));
    }
    CHECK(world.disk->sync_directory("table"));
    taken.resize(taken.size() - left);
    const auto done = world.try_commit(world.draw(100, 300, 0.2));
    const auto step = world.table->step();
    taken.clear();
    CHECK((done ? left > 0 : done.error().code == ErrorCode::read_only));
    CHECK((done || done.error().message.contains("file descriptors")));
    CHECK((step || step.error().code == ErrorCode::read_only));
  }
  world.compact();
  world.open();
  world.check_contents();
}

TEST_CASE("the only page of a small run costs its own keys, although it spans all others") {
  constexpr std::uint64_t keys = 3000;
  World world;
  world.open();
  write_three_runs(world, keys);
  world.compact();
  write_three_runs(world, 20);
  const std::string victim = world.table->version()->runs(Space::records)[2].files()[0]->path();
  const auto file = *world.disk->open(victim, FileSystem::Mode::read_write);
  SUBCASE("if its filter is left") {
    const std::size_t at = file->read_at(0, *file->size())->find(spread_key(7));
    REQUIRE(file->write_at(at / page_bytes * page_bytes, Bytes(page_bytes, '\0')));
    CHECK(check_damaged(world, keys) < 25);
  }
  SUBCASE("or if the filter is in memory") {
    REQUIRE(file->truncate(2 * page_bytes));
    CHECK(check_damaged(world, keys) < 25);
  }
  SUBCASE("and without its filter, the table erases nothing") {
    world.options.filter_bytes = 0;
    world.open();
    REQUIRE(file->truncate(2 * page_bytes));
    CHECK(!contents_of(*world.table));
    CHECK(world.table->step().error().message.contains("so is its filter"));
    CHECK_FALSE(world.table->has_new_losses());
  }
}

TEST_CASE("pages that the disk cannot read are errors, and only their keys are lost") {
  constexpr std::uint64_t keys = 3000;
  World world;
  world.open();
  write_three_runs(world, keys);
  // A read beyond the end of a mapped file raises SIGBUS, as a bad sector does.
  fs::resize_file(world.file_of_run(2), fs::file_size(world.file_of_run(2)) / 4 * 3);
  const std::size_t missing = check_damaged(world, keys);
  CHECK(missing > 0);
  CHECK(missing < keys / 4);
}

}  // namespace coterie::runs::lmdb_test
