#include "node/shard/copies/copy_purges.h"

#include <doctest/doctest.h>

#include "base/wire/write_names.h"
#include "storage/records/record.h"
#include "storage/records/register.h"
#include "tests/unit/last_words.h"
#include "tests/unit/node/shard/copies/copies_world.h"

namespace coterie::copies_test {

TEST_CASE("a copy that began anew since it was listed does not raise its generation") {
  World world;
  const Bytes key = world.key("a");
  auto scope = world.scope(key);
  REQUIRE(world.put(key, "old", 1));
  const auto listed = world.purges.list({.scope = scope, .from = {}}, now);
  REQUIRE(listed);
  scope.generation = Generation{3};
  Restarted later(world);
  const auto late =
      later.purges.raise({.scope = scope, .purged = {}, .actor = listed->listing.actor});
  REQUIRE_FALSE(late);
  CHECK(late.error().code == ErrorCode::unsure);
  const auto again = later.purges.list({.scope = scope, .from = {}}, now);
  REQUIRE(again);
  CHECK(again->listing.generation == Generation{0});
  CHECK(later.purges.raise({.scope = scope, .purged = {}, .actor = again->listing.actor}));
}

TEST_CASE("a store that forgot a record is minted over no more, unless a purge took it") {
  World world;
  const Bytes key = world.key("a");
  auto scope = world.scope(key);
  const auto context = world.put(key, "v", 1)->context;
  const wire::Put put{.id = {.high = 1, .low = 2}, .context = context, .is_delete = true};
  REQUIRE(world.copies.mint(scope, {.key = key, .put = put, .now = now}, {}));
  const auto listed = world.purges.list({.scope = scope, .from = {}}, now);
  REQUIRE(listed);
  REQUIRE(listed->listing.entries.size() == 1);
  const auto& entry = listed->listing.entries[0];
  scope.generation = Generation{1};
  REQUIRE(world.purges.raise({.scope = scope, .purged = {}, .actor = listed->listing.actor}));
  REQUIRE(world.purges.apply(
      {.scope = scope, .entries = {{.key = key, .digest = entry.digest, .what = entry.what}}},
      now));
  CHECK(world.put(key, "again", 3));
  CHECK(last_words([&] {
          Write write{.space = Space::records, .key = key};
          (void)world.store.append(std::span(&write, 1));
          (void)world.put(key, "lost", 4);
        }).find("reflects its own dots") != std::string::npos);
}

TEST_CASE("a copy that cannot judge a repetition after a purge is not damaged") {
  World world;
  const Bytes key = world.key("a");
  auto scope = world.scope(key);
  const ActorId actor = world.purges.list({.scope = scope}, now).value().listing.actor;
  scope.generation = Generation{1};
  REQUIRE(world.purges.raise({.scope = scope, .purged = {}, .actor = actor}));
  wire::Put put{.id = {.high = 1, .low = 2}, .value = "v", .repeats_after_ms = 1};
  WriteName{.stamp = stamp_step, .lane = 7, .repetition = 1}.add_to(put);
  const auto minted = world.copies.mint(scope, {.key = key, .put = put, .now = now}, {});
  REQUIRE_FALSE(minted);
  CHECK(minted.error().code == ErrorCode::unsure);
  CHECK(minted.error().reason == ErrorReason::not_repeatable);
  CHECK(world.purges.list({.scope = scope}, now).value().listing.actor == actor);
}

TEST_CASE("a full store drops expired values, and their absent owner does not bring them back") {
  World world;
  const Bytes key = world.key("a");
  const Bytes value(1000, 'v');
  const wire::Put put{.id = {.high = 1, .low = 1}, .value = value};
  const Bytes whole(
      world.copies
          .mint(world.scope(key), {.key = key, .put = put, .expires_ms = 1, .now = now}, {})
          ->record);
  const auto stored = [&] { return world.store.get(Space::records, key).value().value(); };
  world.store.set_state(StoreState::read_only, "the disk is full");
  REQUIRE(world.purges.drop_expired_values(key, WallTime(std::chrono::hours(1))));
  CHECK(stored().size() < 100);
  CHECK(digest_of_encoded(stored()) == digest_of_encoded(whole));
  world.store.set_state(StoreState::healthy, "");
  REQUIRE(world.copies.write({.scope = world.scope(key), .key = key, .record = whole}));
  CHECK(stored().size() < 100);
}

TEST_CASE("an empty register keeps its answers while the clock is not steady") {
  World world;
  const Bytes key = world.key("a");
  Register empty;
  empty.accepted = {
      .configuration = world.scope(key).configuration, .counter = 1, .coordinator = RunId{1}};
  empty.clients.push_back({.id = 7, .time_ms = 1});
  Write write{.space = Space::records, .key = key, .value = encode_register(key, empty)};
  REQUIRE(world.held.writer().write(std::span(&write, 1)));
  const WallTime later{std::chrono::hours(1)};
  CHECK(world.purges.list({.scope = world.scope(key)}, later)->listing.entries.size() == 1);
  world.purges.set_clock_check([] { return false; });
  CHECK(world.purges.list({.scope = world.scope(key)}, later)->listing.entries.empty());
}

TEST_CASE("a full store takes deletes and purges, and no put") {
  World world;
  const Bytes key = world.key("a");
  const Bytes other = world.key("b");
  World replica;
  const auto minted = world.put(key, Bytes(1000, 'v'), 1);
  REQUIRE(minted);
  const Bytes context(minted->context);
  REQUIRE(replica.copies.write({.scope = world.scope(key), .key = key, .record = minted->record}));
  replica.store.set_state(StoreState::read_only, "the disk is full");
  world.store.set_state(StoreState::read_only, "the disk is full");
  CHECK(world.put(other, "value", 2).error().code == ErrorCode::read_only);
  const wire::Put remove{.id = {.high = 1, .low = 3}, .context = context, .is_delete = true};
  const auto deleted =
      world.copies.mint(world.scope(key), {.key = key, .put = remove, .now = now}, {});
  REQUIRE(deleted);
  CHECK(deleted->siblings == 0);
  CHECK(replica.copies.write({.scope = world.scope(key), .key = key, .record = deleted->record}));

  auto scope = world.scope(key);
  const auto listed = world.purges.list({.scope = scope}, now);
  REQUIRE(listed);
  REQUIRE(listed->listing.entries.size() == 1);
  const auto& entry = listed->listing.entries[0];
  scope.generation = Generation{1};
  CHECK(world.purges.raise({.scope = scope, .purged = {}, .actor = listed->listing.actor}));
  CHECK(world.purges.apply(
      {.scope = scope, .entries = {{.key = key, .digest = entry.digest, .what = entry.what}}},
      now));
  CHECK_FALSE(*world.store.get(Space::records, key));
}

TEST_CASE(
    "a deleted record of a bucket that this node has not heard of is not listed for a purge") {
  World world;
  const auto listed = [&world](std::uint32_t bucket) {
    const Bytes key = world.key("a", bucket);
    const wire::Put put{.id = {.high = 1, .low = bucket}, .is_delete = true};
    REQUIRE(world.copies.mint(world.scope(key), {.key = key, .put = put, .now = now},
                              coordinator::Tag{bucket}));
    const auto found = world.purges.list({.scope = world.scope(key), .from = {}}, now);
    REQUIRE(found);
    return found->listing.entries.size();
  };
  CHECK(listed(1) == 1);
  CHECK(listed(99) == 0);
}

}  // namespace coterie::copies_test
