#include <doctest/doctest.h>

#include "tests/unit/storage/rig.h"

namespace coterie::compaction_test {

TEST_CASE("stores compact one after the other, and first apply their latest deletes") {
  std::array<Rig, 2> rigs;
  const auto turn = std::make_shared<std::atomic<bool>>();
  for (Rig& rig : rigs) {
    rig.use_runs(1U << 20);
    rig.options.overlay_records = 1000;
    rig.open();
    for (std::uint64_t number = 0; number < 20; ++number) rig.put(number, 1, Bytes(100000, 'v'));
    rig.close();
    rig.open();
    for (std::uint64_t number = 16; number < 20; ++number) rig.erase(number);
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
    CHECK(rig.store->status().compaction.bytes_after < 1700000);
    rig.kill();
    rig.open();
    CHECK(everything(*rig.store, Space::records).size() == 17);
    check_trees(*rig.store);
  }
}

}  // namespace coterie::compaction_test
