#include "node/transfer/anti_entropy/unchecked_copies.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/wire/site_limits.h"
#include "ring/transition/entries.h"
#include "tests/unit/transfer/anti_entropy/repair_world.h"

namespace coterie::transfer::unchecked_copies_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a copy is checked by its neighbours, and then by one owner in another site") {
  const PartitionId partition{1};
  const Instant start;
  UncheckedCopies copies(node_id(1));
  CHECK(copies.set_epoch(epoch_of_two_sites(), start).empty());
  copies.add(partition, start + 1s);
  copies.note_equal(partition, node_id(2), start, start + 2s);  // began too early
  copies.note_equal(partition, node_id(3), start + 2s, start + 3s);
  copies.note_equal(partition, node_id(4), start + 3s, start + 4s);
  REQUIRE(copies.wanted().size() == 1);
  copies.note_equal(partition, node_id(2), start + 4s, start + 5s);
  CHECK(copies.wanted().size() == 3);
  copies.note_equal(partition, node_id(5), start + 5s, start + 6s);
  CHECK(copies.size() == 0);
}

TEST_CASE("copies become unchecked at the cut-over and the end of a move, but not by a fence") {
  auto epoch = epoch_of_two_sites();
  UncheckedCopies copies(node_id(1));
  const auto changed_by = [&](EpochContents next) {
    epoch = std::make_shared<const Epoch>(Epoch::make(std::move(next)).value());
    return copies.set_epoch(epoch, Instant());
  };
  CHECK(changed_by(epoch->contents()).empty());
  EpochContents next = transition::following(*epoch);
  next.members.push_back({.id = node_id(7), .address = "127.0.0.1:7407", .site = "west"});
  Handover move{.partition = PartitionId{1}, .new_owners = epoch->holders(PartitionId{1})};
  std::ranges::replace(move.new_owners, node_id(6), node_id(7));
  const Handover fence{.partition = PartitionId{2}, .new_owners = epoch->holders(PartitionId{2})};
  REQUIRE(transition::open_change(next, {move, fence}, {}));
  CHECK(changed_by(next).empty());
  CHECK_FALSE(copies.are_owners_new(Instant()));
  for (const auto step : {transition::Step::cut_over, transition::Step::finish}) {
    next = transition::following(*epoch);
    REQUIRE(transition::take_step(next, next.changes.front().id, step));
    CHECK(changed_by(next) == std::vector{move.partition});
  }
  CHECK(copies.are_owners_new(Instant() + 3s));
  CHECK_FALSE(copies.are_owners_new(Instant() + 10s));
}

TEST_CASE("a refilled copy is unchecked until another site has the writes of its own") {
  AntiEntropyOptions options = RepairWorld::off();
  bool has_backlog = false;
  SUBCASE("by a command") {}
  SUBCASE("by itself") {
    options.enabled = true;
  }
  SUBCASE("after the hints") {
    options.enabled = has_backlog = true;
  }
  RepairWorld world(options, epoch_of_two_sites());
  const Bytes key = world.key(1);
  world.put(4, key, 1);
  world.add_side(5, {world.partition_of(key)});
  AntiEntropy& repairs = world.side(5).anti_entropy;
  repairs.note_backlog(has_backlog);
  world.tell_views();
  CHECK(repairs.unchecked().size() == 1);
  world.run(10s);
  CHECK(repairs.unchecked().size() == (options.enabled && !has_backlog ? 0 : 1));
  if (!options.enabled) REQUIRE(repairs.start({}, RepairAction::repair));
  world.run(has_backlog ? Duration(limits::far_comparison_delay) : Duration(10s));
  CHECK(repairs.unchecked().size() == 0);
  CHECK_FALSE(
      (world.side(0).record(key) + world.side(1).record(key) + world.side(2).record(key)).empty());
}

TEST_CASE("an accepted loss outlasts a restart, until the copies are checked") {
  RepairWorld world(RepairWorld::off(), epoch_of_two_sites());
  world.add_side(5, {PartitionId{1}});
  Side& far = world.side(5);
  const auto has_loss_after_restart = [&] {
    AntiEntropy again({.clock = world.clock,
                       .timers = world.timers,
                       .store = far.store,
                       .copies = far.copies,
                       .others = far.others,
                       .made_equal = {},
                       .marks = {},
                       .may_lack = {}},
                      {.self = far.self, .schedule = RepairWorld::off(), .has_run_before = true},
                      Random(1));
    again.on_view(world.epoch, {});
    REQUIRE(again.unchecked().size() > 0);
    return again.has_unchecked_loss();
  };
  world.tell_views();
  REQUIRE(far.anti_entropy.accept_loss({}) == 1U);
  CHECK(has_loss_after_restart());
  world.run(10s);
  REQUIRE(far.anti_entropy.start({}, RepairAction::repair));
  world.run(10s);
  CHECK_FALSE(far.anti_entropy.has_unchecked_loss());
  CHECK_FALSE(has_loss_after_restart());
}

}  // namespace
}  // namespace coterie::transfer::unchecked_copies_test
