#include "node/process/disk_watch.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace coterie::disk_watch_test {
namespace {

struct Watched final : Log {
  void write(LogLevel /*level*/, std::string_view /*part*/, std::string_view line) override {
    lines.emplace_back(line);
  }
  /// Shard 0 is always quick. The sync of shard 1 returns in the last of these seconds.
  void sync_in(unsigned seconds) {
    for (unsigned left = seconds; left > 0; --left) {
      watch.tick(ShardIndex{0});
      watch.note(ShardIndex{0}, {.syncs = ++quick_syncs});
      watch.tick(ShardIndex{1});
      if (left == 1) ++slow.syncs;
      watch.note(ShardIndex{1}, slow);
    }
  }

  std::vector<std::string> lines;
  DiskWatch watch{*this};
  DiskReport slow;
  std::uint64_t quick_syncs = 0;
};

}  // namespace

TEST_CASE("a slow disk does not hang") {
  Watched disks;
  for (const unsigned seconds : {1U, 7U, 7U, 3U, 7U}) disks.sync_in(seconds);
  CHECK(disks.watch.trouble() == DiskTrouble{});
  CHECK(disks.lines.empty());
}

TEST_CASE("a hang is named once, and lasts until the disk is quick again") {
  Watched disks;
  for (const unsigned seconds : {9U, 7U, 60U, 6U}) {
    disks.sync_in(seconds);
    CHECK(disks.watch.trouble() == DiskTrouble{.hung = 2});
  }
  REQUIRE(disks.lines.size() == 1);
  CHECK(disks.lines[0].starts_with("shard 1: the disk hangs"));
  disks.sync_in(3);
  CHECK(disks.watch.trouble() == DiskTrouble{});
  CHECK(disks.lines.back() == "shard 1: the disk answers again");
}

TEST_CASE("a shard that is blocked by its disk and sends no report hangs, too") {
  Watched disks;
  for (int second = 0; second < 9; ++second) disks.watch.tick(ShardIndex{2});
  CHECK(disks.watch.trouble() == DiskTrouble{.hung = 4});
}

TEST_CASE("a shard is stuck from its fifth blocked second until its loop answers") {
  Watched disks;
  const auto pass = [&disks](unsigned seconds, LoopState loop) {
    for (unsigned i = 0; i < seconds; ++i) disks.watch.tick(ShardIndex{1}, loop);
    return disks.watch.trouble();
  };
  CHECK(pass(60, LoopState::busy) == DiskTrouble{});
  CHECK(pass(4, LoopState::blocked) == DiskTrouble{});
  disks.sync_in(1);
  CHECK(pass(4, LoopState::blocked) == DiskTrouble{});
  CHECK(pass(1, LoopState::blocked) == DiskTrouble{.hung = 2, .stuck = 2});
  CHECK(pass(1, LoopState::busy) == DiskTrouble{.hung = 2, .stuck = 2});
  CHECK(pass(60, LoopState::blocked) == DiskTrouble{.hung = 2, .stuck = 2});
  REQUIRE(disks.lines.size() == 1);
  CHECK(disks.lines[0].starts_with("shard 1 is stuck"));
  CHECK(pass(1, LoopState::answers) == DiskTrouble{.hung = 2});
  disks.sync_in(1);
  disks.sync_in(1);
  CHECK(disks.watch.trouble() == DiskTrouble{});
}

TEST_CASE("a full disk and a failed one are told apart from one that hangs") {
  Watched disks;
  disks.slow.is_full = true;
  disks.sync_in(3);
  CHECK(disks.watch.trouble() == DiskTrouble{.full = 2});
  disks.slow.has_failed = true;
  disks.sync_in(60);
  CHECK(disks.watch.trouble() == DiskTrouble{.failed = 2});
  CHECK(disks.lines.empty());
}

TEST_CASE("a copy counts as damaged only while its records wait for some seconds") {
  using Partitions = std::vector<PartitionId>;
  Watched disks;
  const auto report = [&disks](const Partitions& waiting) {
    disks.watch.note_damaged(ShardIndex{0}, {});
    disks.watch.note_damaged(ShardIndex{1}, waiting);
    return disks.watch.damaged();
  };
  const PartitionId brief{1};
  const PartitionId lasting{3};
  CHECK(report({brief, lasting}).empty());
  CHECK(report({lasting}).empty());
  CHECK(report({brief, lasting}) == Partitions{lasting});
  CHECK(report({brief, lasting}) == Partitions{lasting});
  CHECK(disks.watch.trouble() == DiskTrouble{});
  CHECK(report({}).empty());
}

}  // namespace coterie::disk_watch_test
