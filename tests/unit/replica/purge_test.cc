#include "node/replica/purge.h"

#include <doctest/doctest.h>

#include "base/limits.h"
#include "storage/records/versions.h"

namespace coterie::purge_test {

using namespace coterie::replica;

namespace {

constexpr WallTime now{std::chrono::hours(10)};
constexpr auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
constexpr auto grace_ms = static_cast<std::uint64_t>(limits::expired_before_purge.count());
const Bytes key = "12345678bucke";

Dot dot(std::uint64_t actor, std::uint64_t sequence = 1) {
  return {.actor = ActorId{actor}, .sequence = sequence};
}

Record with(std::initializer_list<Sibling> siblings, std::initializer_list<Dot> covered = {}) {
  Record out{.siblings = siblings};
  for (const auto& sibling : siblings) out.context.add(sibling.dot);
  for (const auto& each : covered) out.context.add(each);
  return out;
}

}  // namespace

TEST_CASE("the purge time of a record is no later than its first work") {
  const Sibling living{.dot = dot(1), .value = "v"};
  const Sibling expiring{.dot = dot(2), .expires_ms = now_ms, .value = "v"};
  const Sibling removed{.dot = dot(3), .is_delete = true};
  const auto time_of = [](const Record& record, Resolver resolver = Resolver::lww) {
    return purge_time(encode_record(key, record), resolver);
  };
  const WallTime expired = now + limits::expired_before_purge;
  CHECK(time_of(with({}, {dot(1)})) == WallTime());
  CHECK(time_of(with({removed})) == WallTime());
  CHECK(time_of(with({expiring, removed})) == expired);
  CHECK(time_of(with({living, expiring})) == WallTime::max());
  CHECK(time_of(with({living}, {dot(2), dot(3), dot(4)})) == WallTime::max());
  CHECK(time_of(with({living}, {dot(2), dot(3), dot(4), dot(5)})) == WallTime());
  CHECK(time_of(with({living}), Resolver::merge) == WallTime());
  CHECK(purge_time(with({living}), Resolver::merge, now) == WallTime::max());
  CHECK(purge_time(with({living, expiring}), Resolver::merge, expired) == expired);
}

TEST_CASE("a register with the decision of a transaction is due at once") {
  Register value;
  value.accepted = {.configuration = ConfigurationNumber{1}, .counter = 1, .coordinator = RunId{1}};
  value.entries.push_back({.value = "v"});
  CHECK(purge_time(encode_register(key, value), Resolver::lww) == WallTime::max());
  value.marks.decisions.push_back({.partition_key = "other", .writes = "w"});
  CHECK(purge_time(encode_register(key, value), Resolver::lww) == WallTime());
}

TEST_CASE("the check of an incoming register finds its purge time, and refuses bad bytes") {
  Register value;
  value.accepted = {.configuration = ConfigurationNumber{1}, .counter = 1, .coordinator = RunId{1}};
  value.entries.push_back({.sort_key = "b", .expires_ms = now_ms, .value = "v"});
  const Bytes bytes = encode_register(key, value);
  const RegisterSummary checked = summarize_register(key, bytes).value();
  CHECK(checked.ballots.accepted == value.accepted);
  CHECK(checked.purge_due == now);
  CHECK_FALSE(summarize_register("another key", bytes));
  value.entries.push_back({.sort_key = "a", .value = "v"});
  CHECK_FALSE(summarize_register(key, encode_register(key, value)));
}

TEST_CASE("an expired record gives up its values, and stays equal to the copies that have them") {
  const Sibling expired{.dot = dot(1), .expires_ms = now_ms - grace_ms - 1, .value = "value"};
  const Record whole = with({expired}, {dot(2)});
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww}) {
    const auto small = as_tombstone(whole, resolver, now);
    REQUIRE(small);
    CHECK(small->siblings.front().value.empty());
    CHECK(small->siblings.front().is_delete);
    CHECK(descends(*small, whole));
    CHECK(descends(whole, *small));
    CHECK(purge_for(*small, resolver, now) == purge_for(whole, resolver, now));
    CHECK_FALSE(as_tombstone(*small, resolver, now));
    CHECK_FALSE(as_tombstone(whole, resolver, now - std::chrono::milliseconds(1)));
    CHECK_FALSE(as_tombstone(whole, resolver, WallTime()));
  }
  CHECK_FALSE(as_tombstone(whole, Resolver::merge, now));
  CHECK_FALSE(
      as_tombstone(with({expired, {.dot = dot(2), .value = "v"}}), Resolver::siblings, now));
}

TEST_CASE("tombstones and what has long expired can be erased, nothing that anybody may see") {
  using wire::Purging;
  const auto siblings = Resolver::siblings;
  CHECK(purgeable(with({}, {dot(1)}), siblings, now) == Purging::erase);
  CHECK(purgeable(with({{.dot = dot(1), .value = "v"}}), siblings, now) == std::nullopt);
  const Sibling expired{.dot = dot(1), .expires_ms = now_ms - grace_ms - 1, .value = "v"};
  CHECK(purgeable(with({expired}), siblings, now) == Purging::erase);
  Sibling just_expired = expired;
  just_expired.expires_ms = now_ms - grace_ms;
  CHECK(purgeable(with({just_expired}), siblings, now) == std::nullopt);
  // One value has expired, but the other can still be read, so the record must stay.
  CHECK(purgeable(with({expired, {.dot = dot(2), .value = "v"}}), siblings, now) == std::nullopt);
  const Sibling removal{.dot = dot(1), .is_delete = true};
  CHECK(purgeable(with({removal}), Resolver::lww, now) == Purging::erase);
  CHECK(purgeable(with({removal}), siblings, now) == std::nullopt);
  Record newer = with({}, {dot(1)});
  newer.optional_fields.push_back({.type = 9, .bytes = "x"});
  CHECK(purgeable(newer, siblings, now) == std::nullopt);
}

TEST_CASE("a context of too many writers without a live value is trimmed to the others") {
  Record record = with({{.dot = dot(1, 5), .value = "v"}}, {dot(1, 9), dot(2), dot(3), dot(4)});
  CHECK(limits::dead_actors_a_record == 3);
  CHECK(purgeable(record, Resolver::siblings, now) == std::nullopt);
  record.context.add(dot(5, 3));
  CHECK(purgeable(record, Resolver::siblings, now) == wire::Purging::trim);
  const Record kept = trimmed(record);
  CHECK(kept.siblings == record.siblings);
  CHECK(kept.context == with({}, {dot(1, 9)}).context);
  CHECK(trimmed(kept) == kept);
}

TEST_CASE("only the very record that was listed is purged") {
  const Record tombstone = with({}, {dot(1)});
  const Bytes bytes = encode_record(key, tombstone);
  const wire::PurgeEntry entry{.key = key, .digest = digest(tombstone)};
  const auto erased = purge(entry, bytes, Resolver::siblings, now);
  REQUIRE(erased);
  CHECK(erased->outcome == PurgeOutcome::erase);
  CHECK(erased->old_leaf_hash == leaf_hash(key, digest(tombstone)));
  CHECK(erased->new_leaf_hash == 0);

  CHECK(purge(entry, std::nullopt, Resolver::siblings, now)->outcome == PurgeOutcome::unchanged);
  const Record later = with({{.dot = dot(2), .value = "v"}}, {dot(1)});
  CHECK(purge(entry, encode_record(key, later), Resolver::siblings, now)->outcome ==
        PurgeOutcome::unchanged);
  // The request names the digest of a record that can still be read. Such a record is never purged.
  const wire::PurgeEntry wrong{.key = key, .digest = digest(later)};
  CHECK(purge(wrong, encode_record(key, later), Resolver::siblings, now)->outcome ==
        PurgeOutcome::unchanged);
  Bytes bad = bytes;
  bad.back() = static_cast<char>(bad.back() ^ 1);
  CHECK(purge(entry, bad, Resolver::siblings, now).error().code == ErrorCode::corrupt);
}

TEST_CASE("a trimmed record is the same bytes everywhere") {
  const Record record = with({{.dot = dot(1), .value = "v"}}, {dot(2), dot(3), dot(4), dot(5)});
  const wire::PurgeEntry entry{.key = key, .digest = digest(record), .what = wire::Purging::trim};
  const auto done = purge(entry, encode_record(key, record), Resolver::siblings, now);
  REQUIRE(done);
  CHECK(done->outcome == PurgeOutcome::rewrite);
  CHECK(done->record == encode_record(key, trimmed(record)));
  CHECK(done->new_leaf_hash == leaf_hash(key, digest(trimmed(record))));
}

}  // namespace coterie::purge_test
