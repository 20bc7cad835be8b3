#include "node/replica/partition_copy.h"

#include <doctest/doctest.h>

#include <chrono>

using namespace coterie;
using namespace coterie::replica;

namespace {

std::optional<ErrorCode> refusal(const PartitionCopy* copy, const wire::ReplicaScope& scope,
                                 Use use) {
  const Result<void> allowed = check_scope(copy, scope, use);
  return allowed ? std::nullopt : std::optional(allowed.error().code);
}

}  // namespace

TEST_CASE("a copy answers for its configuration and generation only") {
  PartitionCopy copy(PartitionId{3}, ActorId{7}, ConfigurationNumber{5}, Generation{2});
  const wire::ReplicaScope scope{PartitionId{3}, ConfigurationNumber{5}, Generation{2}};
  for (const Use use : {Use::mint, Use::write, Use::read}) {
    CHECK(refusal(&copy, scope, use) == std::nullopt);
    CHECK(refusal(nullptr, scope, use) == ErrorCode::not_owner);
    CHECK(refusal(&copy, {PartitionId{3}, ConfigurationNumber{4}, Generation{2}}, use) ==
          ErrorCode::stale_configuration);
    CHECK(refusal(&copy, {PartitionId{3}, ConfigurationNumber{6}, Generation{2}}, use) ==
          ErrorCode::unsure);
  }
  // A copy with a raised generation still accepts requests of the earlier one. It refuses them once
  // a purge has been applied.
  const wire::ReplicaScope older{PartitionId{3}, ConfigurationNumber{5}, Generation{1}};
  CHECK(refusal(&copy, older, Use::write) == std::nullopt);
  copy.raise_purged(Generation{2});
  const auto refused = check_scope(&copy, older, Use::write);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::stale_configuration);
  CHECK(refused.error().generation == 2);
  CHECK(refusal(&copy, scope, Use::write) == std::nullopt);
  CHECK(refusal(&copy, older, Use::read) == std::nullopt);
  copy.raise_generation(Generation{3});
  CHECK(copy.purged() == Generation{2});
  copy.raise_purged(Generation{5});
  CHECK(copy.generation() == Generation{5});

  copy.raise_configuration(ConfigurationNumber{6});
  CHECK(refusal(&copy, scope, Use::read) == ErrorCode::stale_configuration);
}

TEST_CASE("a copy in doubt shows nothing of interval buckets, and takes writes") {
  PartitionCopy copy(PartitionId{3}, ActorId{7}, ConfigurationNumber{5}, Generation{2});
  const wire::ReplicaScope scope{PartitionId{3}, ConfigurationNumber{5}, Generation{2}};
  copy.set_doubt(true);
  CHECK(copy.may_lack_data());
  CHECK(check_scope(&copy, scope, Use::read, Durability::interval).error().code ==
        ErrorCode::unsure);
  CHECK(check_scope(&copy, scope, Use::read, Durability::commit));
  CHECK(check_scope(&copy, scope, Use::write, Durability::interval));
  CHECK(check_scope(&copy, scope, Use::mint, Durability::interval));
  copy.set_doubt(false);
  CHECK_FALSE(copy.may_lack_data());
  CHECK(check_scope(&copy, scope, Use::read, Durability::interval));
}

TEST_CASE("an unsure copy answers nobody, but keeps what it may") {
  PartitionCopy copy(PartitionId{3}, ActorId{7}, ConfigurationNumber{5}, Generation{2},
                     CopyState::unsure);
  const wire::ReplicaScope scope{PartitionId{3}, ConfigurationNumber{5}, Generation{2}};
  for (const Use use : {Use::mint, Use::write, Use::read}) {
    CHECK(refusal(&copy, scope, use) == ErrorCode::unsure);
  }
  CHECK(may_keep(copy, scope));
  CHECK_FALSE(may_keep(copy, {PartitionId{3}, ConfigurationNumber{4}, Generation{2}}));
  CHECK_FALSE(may_keep(copy, {PartitionId{3}, ConfigurationNumber{6}, Generation{2}}));
  copy.raise_purged(Generation{2});
  CHECK_FALSE(may_keep(copy, {PartitionId{3}, ConfigurationNumber{5}, Generation{1}}));
  copy.set_state(CopyState::full);
  CHECK(refusal(&copy, scope, Use::read) == std::nullopt);
}

TEST_CASE("a copy has forgotten what it has purged, and all from before it was held") {
  using std::chrono::seconds;
  const Instant held_since = Instant() + seconds(50);
  PartitionCopy copy(PartitionId{3}, ActorId{7}, ConfigurationNumber{5}, Generation{0});
  copy.set_held_since(held_since);
  const auto forgotten_ms = [&](seconds held, seconds wall) {
    return copy.forgotten(held_since + held, WallTime(wall)).wall_ms();
  };
  CHECK(forgotten_ms(seconds(0), seconds(1000)) == 0);  // the partition has had no purge

  copy.raise_generation(Generation{1});
  // Clocks may differ by a second.
  CHECK(forgotten_ms(seconds(0), seconds(1000)) == 1'001'000);
  CHECK(forgotten_ms(seconds(60), seconds(1060)) == 1'001'000);
  CHECK(forgotten_ms(seconds(60), seconds(560)) == 501'000);  // the clock was set back
  CHECK(forgotten_ms(seconds(60), seconds(10)) == 0);

  copy.note_forgotten({1'030'000ULL << 16});
  copy.note_forgotten({1'020'000ULL << 16});
  CHECK(forgotten_ms(seconds(60), seconds(1060)) == 1'030'000);
}
