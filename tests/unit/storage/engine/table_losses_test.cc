#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/storage/rig.h"

// Tests of a LogStore whose table has a damaged file.

namespace coterie::losses_test {
namespace {

constexpr std::uint64_t records = 200;

/// Flips a bit of `text` in all files of the table that have it.
void flip(Rig& rig, BytesView text) {
  auto files = rig.disk.contents();
  for (auto& [name, bytes] : files) {
    const auto at = bytes.find(text);
    if (name.starts_with("table/run-") && at != Bytes::npos) bytes[at + text.size() - 1] ^= 64;
  }
  REQUIRE((files != rig.disk.contents()));
  rig.disk.set_contents(files);
}

struct DamagedRig : Rig {
  DamagedRig() {
    use_runs();
    open();
    for (std::uint64_t number = 0; number < records; ++number) put_synced(number, 1);
    close();
  }

  /// Checks that each record is there, or lies in a partition that is marked as damaged.
  void check_marks() const {
    const auto damaged = store->status().damaged;
    CHECK(!damaged.empty());
    CHECK(damaged.size() < rig_partitions / 2);
    const ShardTrees trees(rig_partitions);
    for (std::uint64_t number = 0; number < records; ++number) {
      const auto partition = trees.partition_of(record_key(number));
      CHECK((value_at(*store, number) == "value" || std::ranges::count(damaged, partition) == 1));
    }
    check_trees(*store);
  }
};

}  // namespace

TEST_CASE("a store that loses records stops, and marks their partitions at its next start") {
  DamagedRig rig;
  flip(rig, record_key(7));
  rig.open();
  CHECK(rig.store->read(Space::records, record_key(7)).error().code == ErrorCode::corrupt);
  rig.settle();
  CHECK(rig.state() == StoreState::stopped);
  CHECK(rig.store->needs_restart());
  rig.close();
  rig.open();
  CHECK(rig.store->recovery_note().contains("must be copied again"));
  CHECK(value_at(*rig.store, 7) == "absent");
  rig.check_marks();

  Random random(1);
  rig.lose_power(random, 0);
  rig.open();
  CHECK(rig.store->recovery_note().empty());
  rig.check_marks();
  for (const PartitionId partition : rig.store->status().damaged) {
    REQUIRE(rig.store->clear_damage(partition));
  }
  rig.close();
  rig.open();
  CHECK(rig.store->status().damaged.empty());
  CHECK(rig.state() == StoreState::healthy);
}

TEST_CASE("a store starts although its log replaces a record in a damaged file") {
  DamagedRig rig;
  rig.open();
  rig.put_synced(7, 2, "newer");
  rig.kill();
  flip(rig, record_key(7));
  rig.open();
  CHECK(value_at(*rig.store, 7) == "newer");
  rig.put_synced(7, 3);
  rig.check_marks();
}

TEST_CASE("a loss of hints is marked, although the log has erased the mark of an earlier loss") {
  Rig rig;
  rig.use_runs();
  const auto take_marks = [&rig] {
    std::vector<Write> erasures;
    for (const auto& [key, value] : everything(*rig.store, Space::meta)) {
      if (key.starts_with(lost_hints_key)) erasures.push_back({.space = Space::meta, .key = key});
    }
    if (!erasures.empty()) REQUIRE(rig.store->append(erasures));
    rig.settle();
    return erasures.size();
  };
  for (const char* name : {"first hint", "second hint"}) {
    rig.open();
    Write hint{.space = Space::hints, .key = name, .value = Bytes()};
    REQUIRE(rig.store->append(std::span(&hint, 1)));
    rig.close();
  }
  for (const char* name : {"first hint", "second hint"}) {
    flip(rig, name);
    rig.open();
    CHECK_FALSE(rig.store->read(Space::hints, name));
    rig.settle();
    rig.kill();
    rig.open();
    CHECK(take_marks() == 1);
    rig.kill();
  }
}

TEST_CASE("lost leaves of the trees are counted again, and cost no copy") {
  DamagedRig rig;
  rig.open();
  const PartitionTree& tree = *rig.store->tree(PartitionId{3});
  const Bytes leaf = StoredLeaf{.partition = {}, .cell = tree.leaf(0)}.value();
  rig.close();
  flip(rig, leaf);
  for (int start = 0; start < 2; ++start) {
    rig.open();
    CHECK(rig.store->recovery_note().empty() == (start == 1));
    CHECK(rig.store->status().damaged.empty());
    check_trees(*rig.store);
    rig.kill();
  }
}

}  // namespace coterie::losses_test
