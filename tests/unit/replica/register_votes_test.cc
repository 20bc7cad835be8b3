#include "node/replica/register_votes.h"

#include <doctest/doctest.h>

#include "base/limits.h"
#include "storage/counts/weight.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::replica::register_votes_test {
namespace {

const Bytes key = "the key";

Ballot ballot(std::uint64_t counter, std::uint64_t configuration = 2) {
  return {ConfigurationNumber{configuration}, counter, RunId{1}};
}

Bytes accepted(const Ballot& under, BytesView value = "v") {
  return encode_register(
      key, {.accepted = under, .revision = 1, .entries = {{.revision = 1, .value = value}}});
}

PartitionCopy copy_at(std::uint64_t configuration) {
  return {PartitionId{0}, ActorId{7}, ConfigurationNumber{configuration}, Generation{0}};
}

}  // namespace

TEST_CASE("an owner keeps its promise") {
  const auto copy = copy_at(2);
  const auto promised = promise(copy, key, std::nullopt, ballot(5));
  REQUIRE(promised->is_granted);
  const Bytes& record = promised->record;
  CHECK(digest_of_encoded(record) == 0);  // there are no contents yet
  CHECK_FALSE(promise(copy, key, record, ballot(5))->is_granted);
  CHECK_FALSE(promise(copy, key, record, ballot(4))->is_granted);
  CHECK(promise(copy, key, record, ballot(4))->promised == ballot(5));
  const auto low = take_register(copy, key, record, accepted(ballot(4)), Source::proposal);
  CHECK(low.error().code == ErrorCode::outbid);
  CHECK(take_register(copy, key, record, accepted(ballot(5)), Source::proposal).has_value());
}

TEST_CASE("a vote weighs both registers as the store would") {
  RecordRoles roles{};
  roles.role_of = [](BytesView, BytesView) { return RecordRole::head; };
  const Bytes stored_key =
      encode_key({.token = Token{1}, .bucket = BucketId{1}, .partition_key = "k"}).value();
  const auto record = [&](std::uint64_t counter, BytesView value) {
    return encode_register(stored_key, {.accepted = ballot(counter),
                                        .entries = {{.expires_ms = counter, .value = value}}});
  };
  const Bytes ours = record(5, "v");
  const Bytes theirs = record(6, "longer");
  const auto taken = take_register(copy_at(2), stored_key, ours, theirs, Source::proposal, &roles);
  CHECK(taken->old_weight == weigh(roles, stored_key, ours));
  CHECK(taken->new_weight == weigh(roles, stored_key, theirs));
  CHECK(taken->new_weight.value_or(Weight()).counts.bytes == key_weight_bytes + 6);
  CHECK_FALSE(take_register(copy_at(2), stored_key, ours, theirs, Source::proposal)->new_weight);
}

TEST_CASE("who accepts a ballot has promised its successor") {
  const auto copy = copy_at(2);
  const Bytes record = accepted(ballot(5));
  CHECK_FALSE(promise(copy, key, record, ballot(6))->is_granted);
  CHECK(promise(copy, key, record, ballot(7))->is_granted);
  const auto next = take_register(copy, key, record, accepted(ballot(6), "w"), Source::proposal);
  CHECK(next->outcome == MergeOutcome::take_incoming);
}

TEST_CASE("an older register is no vote, but as a repair it is harmless") {
  const auto copy = copy_at(2);
  const Bytes newer = accepted(ballot(9));
  const Bytes older = accepted(ballot(5));
  CHECK(take_register(copy, key, newer, older, Source::proposal).error().code == ErrorCode::outbid);
  CHECK(take_register(copy, key, newer, older, Source::owner)->outcome == MergeOutcome::unchanged);
}

TEST_CASE("a repair brings the promise for which a lagging owner refuses all changes") {
  const auto copy = copy_at(2);
  const Bytes ours = accepted(ballot(9));
  const Bytes older = accepted(ballot(5));
  for (const auto& held : {std::optional<BytesView>(older), std::optional<BytesView>()}) {
    const Bytes theirs = promise(copy, key, held, ballot(5000))->record;
    const auto taken = take_register(copy, key, ours, theirs, Source::owner);
    CHECK(taken->record == promise(copy, key, ours, ballot(5000))->record);
    CHECK(taken->new_leaf_hash == taken->old_leaf_hash);
    CHECK(take_register(copy_at(3), key, ours, theirs, Source::owner)->record.empty());
  }
  const Bytes mute = take_register(copy, key, "damaged", older, Source::owner_for_damaged)->record;
  CHECK(take_register(copy, key, ours, mute, Source::owner)->outcome == MergeOutcome::unchanged);
}

TEST_CASE("a register of an earlier configuration is taken whatever was promised") {
  const auto copy = copy_at(2);
  const Bytes promised = promise(copy, key, std::nullopt, ballot(5))->record;
  const auto taken = take_register(copy, key, promised, accepted(ballot(3, 1)), Source::owner);
  REQUIRE(taken->outcome == MergeOutcome::take_merged);
  const auto both = *decode_register(key, taken->record);
  CHECK(both.accepted == ballot(3, 1));
  CHECK(both.promised == ballot(5));
}

TEST_CASE("a damaged register is replaced, and votes again in the next configuration") {
  auto copy = copy_at(2);
  const Bytes incoming = accepted(ballot(5));
  CHECK(promise(copy, key, "damaged", ballot(9)).error().code == ErrorCode::unsure);
  CHECK(take_register(copy, key, "damaged", incoming, Source::owner).error().code ==
        ErrorCode::unsure);
  const auto taken = take_register(copy, key, "damaged", incoming, Source::owner_for_damaged);
  REQUIRE(taken->replaced_damaged);
  CHECK(promise(copy, key, taken->record, ballot(9)).error().code == ErrorCode::outbid);
  CHECK(vote_on_read(copy, key, taken->record).error().code == ErrorCode::outbid);
  const Bytes newer = accepted(ballot(7), "w");
  CHECK(take_register(copy, key, taken->record, newer, Source::proposal).error().code ==
        ErrorCode::outbid);
  // It goes on without a vote.
  const auto repaired = take_register(copy, key, taken->record, newer, Source::owner);
  CHECK(repaired->digest == digest_of_encoded(newer));
  CHECK(vote_on_read(copy, key, repaired->record).error().code == ErrorCode::outbid);
  copy.raise_configuration(ConfigurationNumber{3});
  CHECK(vote_on_read(copy, key, taken->record) == digest_of_encoded(incoming));
  CHECK(promise(copy, key, taken->record, ballot(6, 3))->is_granted);
}

TEST_CASE("a purge may erase what nobody asks for, and numbers begin above it") {
  constexpr WallTime now{std::chrono::hours(9)};
  Register value{.accepted = ballot(5), .revision = 3};
  CHECK(may_erase(value, Generation{1}, now));
  CHECK_FALSE(may_erase(value, Generation{0}, now));  // its numbers could be given again
  value.clients = {{.id = 1, .time_ms = 8 * 3600 * 1000}};
  CHECK(may_erase(value, Generation{1}, now));
  value.clients[0].time_ms = 9 * 3600 * 1000 - 1000;
  CHECK_FALSE(may_erase(value, Generation{1}, now));
  value.clients.clear();
  value.entries = {{.value = "v"}};
  CHECK_FALSE(may_erase(value, Generation{1}, now));

  auto copy = copy_at(2);
  copy.raise_purged(Generation{1});
  CHECK_FALSE(promise(copy, key, std::nullopt, ballot(5))->is_granted);
  CHECK(promise(copy, key, std::nullopt, ballot(register_floor(Generation{1}) + 1))->is_granted);
}

}  // namespace coterie::replica::register_votes_test
