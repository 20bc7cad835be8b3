#include "storage/runs/run_table.h"

#include "storage/fakes/plain_files.h"
#include "storage/records/key.h"
#include "storage/runs/key_filter.h"
#include "storage/runs/merged_cursor.h"
#include "tests/scale.h"
#include "tests/unit/storage/forgetful_disk.h"
#include "tests/unit/storage/runs/table_world.h"

namespace coterie::runs::table_test {
namespace {

struct OnDisk {
  ForgetfulDisk disk;
  PlainFiles files{disk};
};

struct World : OnDisk, TableWorld {
  explicit World(std::uint64_t seed = 1) : TableWorld(disk, files, seed) { open(); }

  /// Writes or erases the records with numbers in [from, to).
  [[nodiscard]] static Changes records(std::uint64_t from, std::uint64_t to, bool erases = false) {
    Changes changes;
    for (auto number = from; number < to; ++number) {
      changes[{Space::records, spread_key(number)}] =
          erases ? std::nullopt : std::optional(Bytes(100, 'v'));
    }
    return changes;
  }

  [[nodiscard]] std::size_t entries_in(Space space) const {
    const auto version = table->version();
    std::size_t entries = 0;
    for (MergedCursor cursor(version->runs(space), {}); cursor.next();) ++entries;
    return entries;
  }
};

/// Counts the seeks and moves of its cursors.
struct CountingFile final : SortedFile {
  struct Cursor final : SortedCursor {
    Found seek(BytesView key, Item& item) override {
      ++*moves;
      return inner->seek(key, item);
    }
    Found move(Move where, Item& item) override {
      ++*moves;
      return inner->move(where, item);
    }

    std::unique_ptr<SortedCursor> inner;
    std::size_t* moves = nullptr;
  };

  std::unique_ptr<SortedCursor> cursor() const override {
    auto out = std::make_unique<Cursor>();
    out->inner = file->cursor();
    out->moves = moves;
    return out;
  }
  bool read_filter(std::size_t offset, std::span<char> out) const override {
    return file->read_filter(offset, out);
  }

  std::shared_ptr<const SortedFile> file;
  std::size_t* moves = nullptr;
};

/// Enough entries that a scan of their markers asks for a merge.
Changes queue_entries(bool erases) {
  Changes changes;
  for (std::size_t number = 0; number < limits::dead_entries_passed; ++number) {
    changes[{Space::hints, "m" + std::to_string(number)}] =
        erases ? std::nullopt : std::optional<Bytes>("x");
  }
  return changes;
}

void act_at_random(World& world, std::uint64_t keys) {
  const auto draw = world.random.below(100);
  if (draw < 30) {
    world.commit(world.draw(world.random.below(40), keys, world.random.chance(0.2) ? 0.9 : 0.2),
                 world.random.chance(0.7));
  } else if (draw < 90) {
    REQUIRE(world.table->step());
  } else if (draw < 96) {
    REQUIRE(world.table->compact_step());
  } else if (draw < 98) {
    world.table->cancel_compaction();
  } else {
    world.open();
  }
}

}  // namespace

TEST_CASE("a table of runs equals its model after each commit, merge step and restart") {
  for (std::uint64_t seed = 1; seed <= (test::is_small() ? 3 : 24); ++seed) {
    CAPTURE(seed);
    World world(seed);
    const std::uint64_t keys = 20 + world.random.below(300);
    Random of_ranges(seed);
    // A bound is absent, a key, or lies just above or below a key.
    const auto draw_bound = [&] {
      const Bytes key = spread_key(of_ranges.below(keys));
      return std::array{Bytes(), key, key_after(key), key.substr(0, 7)}[of_ranges.below(4)];
    };
    for (int step = 0; step < 500; ++step) {
      act_at_random(world, keys);
      world.check_contents();
      const Bytes from = draw_bound();
      const Bytes to = draw_bound();
      world.check_descending(from, to, 1 + of_ranges.below(keys));
      if (step % 50 == 0) world.check_keys(keys);
    }
    world.table->cancel_compaction();
    world.rest();
    world.check_keys(keys);
    world.check_no_leftovers();
  }
}

TEST_CASE("a range that is cut stays empty, whatever merges are under way") {
  for (std::uint64_t seed = 1; seed <= (test::is_small() ? 3 : 24); ++seed) {
    CAPTURE(seed);
    World world(seed);
    const std::uint64_t keys = 100 + world.random.below(300);
    for (int step = 0; step < 500; ++step) {
      act_at_random(world, keys);
      if (world.random.chance(0.1)) {
        const auto first = static_cast<char>(world.random.below(255));
        world.cut({.from = Bytes(1, first), .to = Bytes(1, static_cast<char>(first + 1))});
      }
      if (world.random.chance(0.01)) world.cut({.from = spread_key(world.random.next()), .to = {}});
      if (world.random.chance(0.02)) world.table->reclaim();
      world.check_contents();
    }
    world.table->cancel_compaction();
    world.rest();
    world.check_keys(keys);
    world.check_no_leftovers();
  }
}

TEST_CASE(
    "streamed records in the gaps of older runs survive merges, and markers do not hide them") {
  for (std::uint64_t seed = 1; seed <= (test::is_small() ? 3 : 24); ++seed) {
    CAPTURE(seed);
    World world(seed);
    const std::uint64_t keys = 100 + world.random.below(900);
    for (int step = 0; step < 400; ++step) {
      world.are_streamed = world.random.chance(0.6);
      act_at_random(world, keys);
      world.check_contents();
    }
    world.table->cancel_compaction();
    world.rest();
    world.check_keys(keys);
    world.check_descending();
    world.check_no_leftovers();
  }
}

TEST_CASE("a scan of any range finds the keys of the model, also of one partition key") {
  World world;
  const auto key_of = [](std::uint64_t group, std::uint64_t member) {
    // Partition keys that end in 0xff need a carry for the end of their range.
    const Bytes name = std::to_string(group) + (group % 2 == 0 ? "\xff" : "");
    return *encode_key({.token = {hash64(name)},
                        .bucket = {1},
                        .partition_key = name,
                        .sort_key = member == 0 ? "" : std::to_string(member)});
  };
  for (int round = 0; round < 40; ++round) {
    Changes changes;
    for (int i = 0; i < 20; ++i) {
      changes[{Space::records, key_of(world.random.below(30), world.random.below(8))}] =
          world.random.chance(0.3) ? std::nullopt : std::optional(std::to_string(round));
    }
    world.commit(changes);
    REQUIRE(world.table->step());
    for (std::uint64_t group = 0; group < 30; ++group) {
      const Bytes from = key_of(group, world.random.below(3));
      const KeyParts parts = *decode_key(from);
      const Bytes to = round % 2 == 0 ? range_of(parts.token, parts.bucket, parts.partition_key).to
                                      : key_of(world.random.below(30), world.random.below(8));
      if (round % 2 == 0) REQUIRE(shared_prefix_hash(Space::records, from, to));
      Contents found;
      REQUIRE(world.table->scan(Space::records, from, to, [&](BytesView key, BytesView value) {
        return found.emplace(Place(Space::records, key), value).second;
      }));
      Contents expected = world.model;
      std::erase_if(expected,
                    [&](auto& one) { return one.first.second < from || one.first.second >= to; });
      REQUIRE((found == expected));
      world.check_descending(from, to);
    }
  }
}

TEST_CASE("the last keys of a long range cost about as many moves as the first ones") {
  World world;
  for (std::uint64_t run = 0; run < 3; ++run)
    world.commit(World::records(run * 700, (run + 1) * 700));
  std::size_t moves = 0;
  Version version = *world.table->version();
  for (Run& run : version.by_space[index_of(Space::records)]) {
    for (Piece& piece : run.pieces) {
      const auto counting = std::make_shared<CountingFile>();
      counting->file = *world.files.open(piece.file->path());
      counting->moves = &moves;
      piece.file = std::make_shared<RunFile>(piece.file->facts(), piece.file->path(), counting);
    }
  }
  const Runs runs = version.runs(Space::records);
  for (const ScanOrder order : {ScanOrder::ascending, ScanOrder::descending}) {
    for (const BytesView to : {"", "\xc0"}) {
      moves = 0;
      MergedCursor cursor(runs, {.from = "\x20", .to = to, .order = order});
      for (int i = 0; i < 20; ++i) REQUIRE(cursor.next());
      CHECK(moves >= 20);
      CHECK(moves <= 20 + 3 * runs.size());
    }
  }
}

TEST_CASE("a descending scan also asks for a merge of a long range of markers") {
  World world;
  Changes changes = queue_entries(false);
  // With these values, the markers are too small a share to cause a merge by themselves.
  for (int i = 0; i < 400; ++i) changes[{Space::hints, "a" + std::to_string(i)}] = Bytes(900, 'v');
  world.commit(changes);
  world.commit(queue_entries(true));
  world.rest();
  REQUIRE(world.entries_in(Space::hints) > world.model.size());
  REQUIRE(world.table->scan_in(ScanOrder::descending, Space::hints, {}, {},
                               [](auto, auto) { return false; }));
  world.rest();
  CHECK(world.entries_in(Space::hints) == world.model.size());
  world.check_contents();
}

TEST_CASE("new keys are rewritten about once for each fourfold growth, and leave few runs") {
  World world;
  world.options.merges = {.file_bytes = 20'000, .step_bytes = 5000};
  world.open();
  std::size_t most_runs = 0;
  for (std::uint64_t checkpoint = 0; checkpoint < 70; ++checkpoint) {
    world.commit(World::records(checkpoint * 200, (checkpoint + 1) * 200));
    world.rest();
    most_runs = std::max(most_runs, world.table->sizes().runs);
  }
  CHECK(most_runs <= 9);
  // Each record is written by its checkpoint and by three merges. The rest is manifests.
  CHECK(world.disk.written_bytes() < world.table->sizes().file_bytes * 5);
  world.check_contents();
}

TEST_CASE("the parts of a checkpoint become one run") {
  World world;
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    world.commit({{{Space::records, key}, "value"}}, false);
    world.rest();
  }
  CHECK(world.table->sizes().runs == 1);
  world.check_contents();
}

TEST_CASE("commits alone keep the number of runs bounded") {
  World world;
  for (std::uint64_t checkpoint = 0; checkpoint < 200; ++checkpoint) {
    world.commit(World::records(checkpoint * 5, (checkpoint + 1) * 5));
    REQUIRE(world.table->sizes().runs <= limits::calm_runs + limits::merge_debt_most);
  }
  world.check_contents();
}

TEST_CASE("small merges go on while a large one is under way") {
  World world;
  world.commit(World::records(0, 3000));
  world.commit(World::records(0, 1500, true));
  for (std::uint64_t checkpoint = 0; checkpoint < 12; ++checkpoint) {
    for (int step = 0; step < 6; ++step) REQUIRE(world.table->step());
    world.commit(World::records(4000 + 2 * checkpoint, 4002 + 2 * checkpoint));
    CHECK(world.table->sizes().runs <= 2 + limits::runs_a_merge + 1);
  }
  CHECK(world.entries_in(Space::records) > world.model.size() + 1000);
  world.rest();
  CHECK(world.entries_in(Space::records) == world.model.size());
}

TEST_CASE("the space of erased and replaced records returns without a compaction") {
  World world;
  world.commit(World::records(0, 2000));
  const std::uint64_t full_bytes = world.table->sizes().file_bytes;
  SUBCASE("erased") {
    world.commit(World::records(0, 1500, true));
    CHECK(world.table->sizes().reclaimable_bytes > full_bytes * 2 / 3);
    world.rest();
    CHECK(world.disk.used_bytes("table/run-") < full_bytes * 3 / 10);
  }
  SUBCASE("replaced") {
    for (std::uint64_t round = 0; round < 10; ++round) {
      world.commit(World::records(round % 4 * 500, round % 4 * 500 + 500));
      world.rest();
      CHECK(world.disk.used_bytes("table/run-") < full_bytes * 8 / 5);
    }
  }
  world.check_contents();
}

TEST_CASE("erasing keys that the table never had writes no markers") {
  World world;
  world.commit(World::records(0, 100));
  world.commit(World::records(100, 2100, true));
  CHECK(world.entries_in(Space::records) < 120);
}

TEST_CASE("a scan passes a long range of markers only once, also during other merges") {
  for (int steps_before = 0; steps_before < 12; ++steps_before) {
    CAPTURE(steps_before);
    World world;
    world.options.merges = {.file_bytes = 60'000, .step_bytes = 6000};
    world.open();
    // Four runs of one size begin a merge. It reads the queue before the queue is erased.
    for (int run = 0; run < 4; ++run) {
      Changes changes = run == 0 ? queue_entries(false) : Changes();
      for (int i = 0; i < 100; ++i) {
        changes[{Space::hints, "z" + std::to_string(4 * i + run)}] = Bytes(900, 'v');
      }
      world.commit(changes);
    }
    for (int step = 0; step < steps_before; ++step) REQUIRE(world.table->step());
    world.commit(queue_entries(true));
    world.check_contents();
    world.rest();
    CHECK(world.entries_in(Space::hints) == world.model.size());
    world.check_contents();
  }
}

TEST_CASE("a merge that a restart has interrupted goes on where it was") {
  World world;
  world.commit(World::records(0, 2000));
  world.commit(World::records(0, 2000));
  const std::uint64_t before = world.disk.written_bytes();
  const auto in_one_go = [&] {
    World other;
    other.commit(World::records(0, 2000));
    other.commit(World::records(0, 2000));
    other.rest();
    return other.disk.written_bytes() - before;
  }();
  for (int step = 0; step < 100; ++step) REQUIRE(world.table->step());
  world.open();
  world.rest();
  CHECK(world.disk.written_bytes() - before < in_one_go * 21 / 20);
  world.check_contents();
}

TEST_CASE("a full disk takes deletes, and merges free their space, however often it fills") {
  World world;
  world.options.merges = {.file_bytes = 100'000, .step_bytes = 30'000};
  world.open();
  for (std::uint64_t part = 0; part < 7; ++part) {
    world.commit(World::records(part * 3000, (part + 1) * 3000));
    world.rest();
  }
  world.table->set_aside(100'000, false);
  for (std::uint64_t part = 0; part < 10; ++part) {
    CAPTURE(part);
    const std::uint64_t used = world.disk.used_bytes("");
    world.disk.set_capacity(used);  // another program takes all free space
    REQUIRE(world.try_commit(World::records(50'000, 53'000)).error().code == ErrorCode::read_only);
    world.commit(World::records(part * 1500, (part + 1) * 1500, true));
    world.rest();
    CHECK(world.disk.used_bytes("") < used - 100'000);
  }
  world.check_contents();
}

TEST_CASE("a checkpoint that is repeated for lack of room does not write its first parts again") {
  World world;
  world.commit(World::records(0, 100), false);
  world.disk.set_capacity(world.disk.used_bytes("") + 60'000);
  REQUIRE(!world.try_commit(World::records(100, 2000)));
  world.commit(World::records(0, 100), false);
  CHECK(world.entries_in(Space::records) == 100);
}

TEST_CASE("a filter knows its keys, and few others") {
  World world;
  world.options.merges = {};
  world.open();
  world.commit(World::records(0, 10'000));
  const auto version = world.table->version();
  int wrong = 0;
  for (std::uint64_t number = 0; number < 50'000; ++number) {
    const bool may = may_hold(version->runs(Space::records), spread_key(number));
    REQUIRE((may || number >= 10'000));
    if (may && number >= 10'000) ++wrong;
  }
  CHECK(wrong < 40'000 / 300);
}

TEST_CASE("the filter of a small run is so exact that a salvage spares the older keys") {
  World world;
  world.options.merges = {};
  world.open();
  world.commit(World::records(0, 50'000));
  world.commit(World::records(50'000, 50'031));
  const auto version = world.table->version();
  const Runs newest = version->runs(Space::records).first(1);
  REQUIRE(newest.front().files().front()->facts().entries == 31);
  int wrong = 0;
  for (std::uint64_t number = 0; number < 50'000; ++number) {
    if (may_hold(newest, spread_key(number))) ++wrong;
  }
  CHECK(wrong == 0);
}

TEST_CASE("filters stay in memory up to a limit, and a merged file gives its part back") {
  World world;
  world.options.merges = {};
  world.options.filter_bytes = 5000;
  world.open();
  const auto needs_disk = [&] {
    world.table->end_read();
    return world.table->may_hold(Space::records, spread_key(1'000'000));
  };
  world.commit(World::records(0, 1000));
  for (int round = 0; round < 3; ++round) {
    world.compact();
    CHECK_FALSE(needs_disk());
  }
  world.commit(World::records(1000, 3000));
  CHECK(needs_disk());
  world.check_keys(3100);
}

TEST_CASE("the bytes of a manifest, and of a file's entries and filter, do not change") {
  const auto hex = [](BytesView bytes) {
    std::string out;
    for (const char byte : bytes) out += to_hex(static_cast<unsigned char>(byte)).substr(14);
    return out;
  };
  World world;
  world.commit({{{Space::meta, "a"}, "old"}});
  world.commit({{{Space::meta, "a"}, std::nullopt}, {{Space::meta, "b"}, "value"}});
  const auto files = world.disk.contents();
  CHECK(hex(files.at("table/manifest")) ==
        "010002000000000000000000000002030104000161016202015c2b2900010001610262000101020001610161"
        "01015116000001000161026100000aff6ed0312f0563");
  CHECK(hex(files.at("table/run-00000004.mdb")) ==
        "01610600008096515c01620b1f4e16c8643876616c7565000000002000000100000004000000200000000000"
        "00002001000020080000000000040001000000000000000000440000000200000400000077479028a89bd8e940"
        "000000");
}

}  // namespace coterie::runs::table_test
