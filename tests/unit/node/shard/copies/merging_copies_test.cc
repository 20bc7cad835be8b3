#include <doctest/doctest.h>

#include "base/wire/merging.h"
#include "storage/merging/tidying.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::copies_test {
namespace {

constexpr merging::Operation add_one{.verb = merging::Verb::add, .number = 1};
constexpr merging::Operation remove_key{.verb = merging::Verb::remove_key};

/// Copies whose first bucket merges.
struct MergingWorld : World {
  MergingWorld() {
    EpochContents next = epoch->contents();
    next.buckets[0].resolver = Resolver::merge;
    ++next.number.number;
    epoch = std::make_shared<const Epoch>(Epoch::make(next).value());
    held.set_epoch(epoch, node_id(1), ShardIndex{0}, 1);
  }

  Result<coordinator::LocalMinted> change(const merging::Operation& operation,
                                          coordinator::SeenRecord seen = {}) {
    const Bytes value = encode(merging::Change{{operation}});
    const wire::Put put{.value = value, .is_change = true};
    return copies.mint(
        scope(counter),
        {.key = counter, .put = put, .resolver = Resolver::merge, .now = now, .seen = seen}, {});
  }

  /// Deletes the counter under a new actor, so that the delete leaves a cancel.
  void cancel() {
    held.redraw(*held.find(scope(counter).partition));
    REQUIRE(change(remove_key));
  }

  /// Runs the steps of a round up to `apply`, and returns that step's message.
  wire::PurgeApply prepare_purge() {
    auto raised = scope(counter);
    const auto listing = purges.list({.scope = raised}, now).value().listing;
    REQUIRE(listing.entries.size() == 1);
    raised.generation = Generation{listing.generation.value + 1};
    REQUIRE(purges.raise({.scope = raised, .actor = listing.actor}));
    return {.scope = raised,
            .entries = {{counter, listing.entries[0].digest, listing.entries[0].what}}};
  }

  Bytes counter = key("counter");
};

}  // namespace

TEST_CASE("a full store takes the delete of a counter, but keeps its reserve from additions") {
  MergingWorld world;
  MergingWorld empty;
  REQUIRE(world.change(add_one));
  world.store.set_state(StoreState::read_only, "the disk is full");
  empty.store.set_state(StoreState::read_only, "the disk is full");
  CHECK(world.change(remove_key));
  const auto added = empty.change(add_one);
  REQUIRE_FALSE(added);
  CHECK(added.error().code == ErrorCode::read_only);
}

TEST_CASE("a copy first compares the counters to fold, and folds them only when it is told to") {
  MergingWorld world;
  REQUIRE(world.change(add_one));
  world.cancel();
  REQUIRE(world.purges.apply(world.prepare_purge(), now)->trimmed == 1);
  wire::PurgeApply fold = world.prepare_purge();
  REQUIRE(fold.entries[0].what == wire::Purging::fold);
  const auto compared = world.purges.apply(fold, now).value();
  CHECK(compared.trimmed == 0);
  CHECK(compared.compared.foldable == std::vector<std::uint16_t>{0});
  fold.may_fold = true;
  CHECK(world.purges.apply(fold, now)->trimmed == 1);
  CHECK(world.prepare_purge().entries[0].what == wire::Purging::erase);
}

TEST_CASE("a key with many cancels asks for a purge when it is written and when it is listed") {
  MergingWorld world;
  std::vector<PartitionId> urgent;
  world.held.writer().purge_schedule().set_on_urgent(
      [&urgent](PartitionId partition) { urgent.push_back(partition); });
  for (std::size_t i = 0; i < merging::traces_of_urgent_key; ++i) {
    const std::string name = std::to_string(i);
    REQUIRE(world.change({.verb = merging::Verb::add_to_field, .name = name, .number = 1}));
  }
  CHECK(urgent.empty());
  world.cancel();
  CHECK(urgent == std::vector{world.scope(world.counter).partition});
  CHECK(world.prepare_purge().entries[0].what == wire::Purging::seal);
  CHECK(urgent.size() == 2);
}

TEST_CASE("a change does not build on a record that was read before a purge") {
  MergingWorld world;
  const Bytes old(world.change(add_one)->record);
  world.cancel();
  for (int round = 0; round < 3; ++round) {
    wire::PurgeApply apply = world.prepare_purge();
    apply.may_fold = true;
    REQUIRE(world.purges.apply(apply, now));
  }
  const auto late = world.change(add_one, {.record = old, .generation = Generation{0}});
  REQUIRE_FALSE(late);
  CHECK(late.error().code == ErrorCode::unavailable);
  CHECK(world.read(world.counter)->digest == 0);
}

}  // namespace coterie::copies_test
