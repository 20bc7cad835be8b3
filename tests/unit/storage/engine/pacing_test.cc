#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "storage/runs/run_limits.h"
#include "tests/unit/storage/rig.h"
#include "tests/unit/storage/runs/table_world.h"

namespace coterie::pacing_test {
namespace {

constexpr std::uint64_t overlay_records = 2000;

/// A store whose overlay takes several rests to write. While the checkpoint thread rests, the loop
/// runs `meanwhile`.
struct Paced : Rig {
  std::vector<Duration> rests;
  std::function<void()> meanwhile = [] {};
  std::uint64_t next = 0;

  Paced() {
    options.overlay_bytes = 64U << 20;
    options.overlay_records = overlay_records;
    options.segment_bytes = 8U << 20;
    options.checkpoint_part = 2 * overlay_records;
    use_runs(16U << 20);
    run_options->sleep = [this](Duration rest) {
      rests.push_back(rest);
      meanwhile();
    };
    open();
  }

  /// Writes and syncs, but keeps the checkpoint thread waiting.
  void write(std::uint64_t records) {
    for (const auto end = next + records; next < end; ++next) put(next, 1, std::string(1000, 'v'));
    store->request_sync();
    store->flush();
    while (commit.run() || commit.tell()) continue;
    store->allow_rest();
  }
};

TEST_CASE("a checkpoint rests only while the loop keeps allowing it") {
  Paced rig;
  rig.write(overlay_records);
  SUBCASE("one turn allows one rest") {
    rig.settle();
    CHECK(rig.rests.size() == 1);
  }
  SUBCASE("a store that closes allows none") {
    rig.store->close([] {});
    rig.store->allow_rest();
    rig.settle();
    CHECK(rig.rests.empty());
  }
  SUBCASE("further turns allow further ones") {
    rig.meanwhile = [&] { rig.store->allow_rest(); };
    rig.settle();
    CHECK(rig.rests.size() >= overlay_records * 1000 / limits::unrested_bytes);
    CHECK(rig.rests.back() == limits::checkpoint_rest);
  }
  CHECK(rig.store->status().checkpoints >= 1);
}

TEST_CASE("the rests of a checkpoint get shorter as the next overlay fills, and then end") {
  Paced rig;
  rig.write(overlay_records);
  rig.meanwhile = [&] { rig.write(overlay_records / 8); };
  rig.settle();
  CHECK(rig.rests ==
        std::vector<Duration>{limits::checkpoint_rest, Duration(limits::checkpoint_rest) / 2});
}

TEST_CASE("a checkpoint or compaction for which somebody waits rests only briefly") {
  Paced rig;
  rig.meanwhile = [&] { rig.store->allow_rest(); };
  rig.write(overlay_records / 2);
  rig.store->request_checkpoint();
  rig.store->allow_rest();
  rig.settle();
  const std::size_t of_checkpoint = rig.rests.size();
  CHECK(of_checkpoint > 0);
  rig.store->compact(rig.options.compaction_turn);
  rig.settle();
  CHECK(rig.rests.size() > of_checkpoint);
  for (const Duration rest : rig.rests)
    CHECK(rest == limits::checkpoint_rest * limits::awaited_slack);
}

TEST_CASE("the checkpoint for a snapshot rests only briefly") {
  Paced rig;
  rig.write(overlay_records / 2);
  const auto snapshot = *rig.store->snapshot();
  REQUIRE_FALSE(*snapshot->prepare());
  rig.store->allow_rest();
  rig.settle();
  CHECK(rig.rests == std::vector<Duration>{Duration(limits::checkpoint_rest) / 4});
}

TEST_CASE("after writers have waited, a whole checkpoint passes without a rest") {
  Paced rig;
  rig.write(overlay_records);
  rig.write(overlay_records * 3 / 4);
  REQUIRE(rig.store->backlog() == Backlog::slowed);
  rig.settle();
  rig.write(overlay_records / 4);
  rig.settle();
  CHECK(rig.store->status().checkpoints == 2);
  CHECK(rig.rests.empty());
  rig.write(overlay_records);
  rig.settle();
  CHECK_FALSE(rig.rests.empty());
}

TEST_CASE("no checkpoint rests while a load stays too fast for that") {
  Paced rig;
  rig.write(overlay_records);
  rig.write(overlay_records * 3 / 4);
  rig.settle();
  rig.write(overlay_records / 4);
  for (int round = 0; round < 2; ++round) {
    rig.write(overlay_records * 3 / 10);
    rig.settle();
    rig.write(overlay_records * 7 / 10);
  }
  rig.settle();
  CHECK(rig.store->status().checkpoints == 4);
  CHECK(rig.rests.empty());
}

TEST_CASE("a checkpoint does not rest if the disk is nearly full") {
  Paced rig;
  rig.close();
  rig.run_options->disk_free = [] { return 200U << 20; };
  rig.open();
  rig.write(overlay_records);
  rig.settle();
  CHECK(rig.store->status().checkpoints >= 1);
  CHECK(rig.rests.empty());
}

TEST_CASE("merges rest, unless runs pile up") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  runs::TableWorld world(disk, files);
  std::vector<Duration> rests;
  world.options.merges = {};
  world.options.sleep = [&](Duration rest) {
    rests.push_back(rest);
    world.table->allow_rest(1);
  };
  world.open();
  world.rest();
  std::uint64_t next = 0;
  const auto add_runs = [&](std::size_t count) {
    for (std::size_t run = 0; run < count; ++run) {
      runs::Changes changes;
      while (changes.size() < 300)
        changes[{Space::records, runs::spread_key(next++)}] = Bytes(900, 'v');
      world.commit(changes);
    }
    world.table->allow_rest(1);
    REQUIRE(*world.table->step());
  };
  SUBCASE("few runs") {
    add_runs(limits::runs_a_merge);
    REQUIRE(rests.size() >= limits::runs_a_merge);
    CHECK(rests.front() == limits::checkpoint_rest);
  }
  SUBCASE("more runs") {
    add_runs(10);
    REQUIRE_FALSE(rests.empty());
    CHECK(rests.front() == Duration(limits::checkpoint_rest) / 2);
  }
  SUBCASE("too many") {
    add_runs(limits::calm_runs);
    CHECK(rests.empty());
  }
}

TEST_CASE("nothing rests between a read that meets damage and the salvage") {
  ForgetfulDisk disk;
  PlainFiles files(disk);
  runs::TableWorld world(disk, files);
  const auto meet_damage = [&] {
    REQUIRE(std::ranges::any_of(world.model, [&](const auto& entry) {
      return !world.table->get(Space::records, entry.first.second);
    }));
  };
  bool reads_in_rest = false;
  world.options.merges = {};
  world.options.sleep = [&](Duration) {
    if (std::exchange(reads_in_rest, false)) meet_damage();
  };
  world.open();
  std::uint64_t next = 0;
  const auto add_run = [&](Space space) {
    runs::Changes changes;
    while (changes.size() < 300) changes[{space, runs::spread_key(next++)}] = Bytes(900, 'v');
    world.table->allow_rest(1);
    world.commit(changes);
  };
  add_run(Space::records);
  const auto path = world.table->version()->runs(Space::records)[0].pieces[0].file->path();
  world.table.reset();
  auto contents = disk.contents();
  Bytes& file = contents.at(path);
  file[file.find(Bytes(900, 'v')) - 2] ^= 1;  // the checksum of the first entry
  disk.set_contents(contents);
  world.open();
  SUBCASE("between two steps") {
    meet_damage();
  }
  SUBCASE("during a merge of other files") {
    for (std::size_t run = 0; run < limits::runs_a_merge; ++run) add_run(Space::hints);
    reads_in_rest = true;
    world.table->allow_rest(1);
    REQUIRE(*world.table->step());
    REQUIRE_FALSE(reads_in_rest);
  }
  const std::uint64_t before = world.table->rests();
  add_run(Space::records);
  CHECK(world.table->rests() == before);
  REQUIRE(*world.table->step());
  add_run(Space::records);
  CHECK(world.table->rests() == before + 1);
}

TEST_CASE("merges hurry as dead bytes pass a third of the table, or near a quarter of the room") {
  const auto slack = [](std::uint64_t dead_bytes, std::uint64_t room_bytes) {
    const runs::FileFacts facts{
        .first = "a", .last = "b", .file_bytes = 1000, .dead_bytes = dead_bytes};
    runs::Version version;
    version.run(Space::records, 1)
        .insert(runs::Piece::whole(std::make_shared<runs::RunFile>(facts, "")));
    return runs::merge_slack(version, room_bytes);
  };
  CHECK(slack(340, 100'000) == 1);
  CHECK(slack(370, 100'000) == doctest::Approx(0.5));
  CHECK(slack(390, 100'000) == 0);
  CHECK(slack(100, 1000) == 1);
  CHECK(slack(250, 1000) == 0);
}

}  // namespace
}  // namespace coterie::pacing_test
