#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/storage/rig.h"

// Tests of a LogStore whose table has a damaged file.

namespace coterie::losses_test {
namespace {

constexpr std::uint64_t records = 200;

struct DamagedRig : Rig {
  DamagedRig() {
    use_runs();
    open();
    for (std::uint64_t number = 0; number < records; ++number) put_synced(number, 1);
    close();
  }

  /// Flips a bit of `text` in all files of the table that have it.
  void flip(BytesView text) {
    auto files = disk.contents();
    for (auto& [name, bytes] : files) {
      const auto at = bytes.find(text);
      if (name.starts_with("table/run-") && at != Bytes::npos) bytes[at + text.size() - 1] ^= 64;
    }
    REQUIRE((files != disk.contents()));
    disk.set_contents(files);
  }

  /// Checks that each record is there, or lies in a partition that is marked as damaged.
  void check_marks() const {
    const auto damaged = store->status().damaged;
    CHECK(!damaged.empty());
    CHECK(damaged.size() < rig_partitions / 2);
    const ShardTrees trees(rig_partitions);
    for (std::uint64_t number = 0; number < records; ++number) {
      const auto partition = trees.partition_of(decode_key(record_key(number))->token);
      CHECK((value_at(*store, number) == "value" || std::ranges::count(damaged, partition) == 1));
    }
    check_trees(*store);
  }
};

}  // namespace

TEST_CASE("a store that loses records stops, and marks their partitions at its next start") {
  DamagedRig rig;
  rig.flip(record_key(7));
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
  rig.flip(record_key(7));
  rig.open();
  CHECK(value_at(*rig.store, 7) == "newer");
  rig.put_synced(7, 3);
  rig.check_marks();
}

TEST_CASE("lost leaves of the trees are counted again, and cost no copy") {
  DamagedRig rig;
  rig.open();
  const PartitionTree& tree = *rig.store->tree(PartitionId{3});
  const Bytes leaf = StoredLeaf{.partition = {}, .cell = tree.leaf(0)}.value();
  rig.close();
  rig.flip(leaf);
  for (int start = 0; start < 2; ++start) {
    rig.open();
    CHECK(rig.store->recovery_note().empty() == (start == 1));
    CHECK(rig.store->status().damaged.empty());
    check_trees(*rig.store);
    rig.kill();
  }
}

}  // namespace coterie::losses_test
