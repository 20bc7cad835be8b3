#include "node/eviction/function.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

#include "node/eviction/remover.h"
#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/formats/keyspace.h"
#include "node/ports/redis/formats/request.h"
#include "redis_formats/record_roles.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::eviction::function_test {
namespace {

using registers::Draft;

Bytes evict(Draft& draft, const Victims& victims) {
  Bytes fates = register_function().run(draft, encode(victims)).value();
  draft.finish();
  return fates;
}

void run(Draft& draft, const std::vector<BytesView>& words) {
  REQUIRE(
      redis::run(draft, encode(redis::Request{.is_whole_database = true, .commands = {words}})));
  draft.finish();
}

/// Lists each use of a Redis key as its name and a letter for its kind.
struct HeardUses final : registers::RecordUses {
  void note(const registers::RecordUse& use) override {
    if (!use.sort_key.starts_with(redis::key_mark)) return;
    last = use.sort_key.substr(redis::head_prefix_bytes);
    last += BytesView("rwd")[static_cast<std::size_t>(use.kind)];
    if (use.expires) last += " expires";
  }
  Bytes last;
};

}  // namespace

TEST_CASE("the context of expired siblings covers none that lives or has only just expired") {
  const auto sibling = [](std::uint64_t actor, std::uint64_t sequence, std::uint64_t expires_ms) {
    return Sibling{.dot = {ActorId{actor}, sequence}, .expires_ms = expires_ms};
  };
  const Record record{.siblings = {sibling(1, 1, 1), sibling(1, 2, 0), sibling(1, 3, 1),
                                   sibling(2, 5, 1), sibling(3, 1, 59'000)}};
  const VersionVector::Entries wanted = {{ActorId{1}, 1}, {ActorId{2}, 5}};
  CHECK(expired_siblings(record, WallTime(std::chrono::minutes(1))) ==
        VersionVector::from_sorted(wanted).value());
  CHECK(expired_siblings(record, WallTime()).is_empty());
}

TEST_CASE("only an eviction by lru reaches to the end of a repetition's window") {
  const Sibling value{.dot = {ActorId{1}, 1}, .timestamp = {100U << 16}, .expires_ms = 500};
  Record record = put({}, {}, value, Resolver::lww);
  record.context.add(window_trace(350));
  const auto reaches = [&](Eviction eviction, bool has_expired) {
    Bucket bucket;
    bucket.resolver = Resolver::lww;
    bucket.eviction = eviction;
    const Bytes bytes = context_to_remove("k", record, bucket, has_expired);
    const ClientContext context = decode_context("k", bytes).value();
    CHECK(context.seen.covers(value.dot));
    CHECK(context.greatest == value.timestamp);
    return end_of_windows(context.seen) != Timestamp();
  };
  CHECK(reaches(Eviction::lru, false));
  CHECK_FALSE(reaches(Eviction::lru, true));
  CHECK_FALSE(reaches(Eviction::expiring, false));
}

TEST_CASE("the read before the delete of an expired merging key asks at least a majority") {
  Bucket bucket;
  CHECK(r_meeting_writes(bucket, 3, false).count == 2);
  bucket.r = 1;
  bucket.w = 3;
  CHECK(r_meeting_writes(bucket, 3, false).count == 2);
  CHECK(r_meeting_writes(bucket, 3, true).count == wire::Quorum::quorum);
  bucket.r = 3;
  bucket.least_w = 1;
  CHECK(r_meeting_writes(bucket, 3, false).count == 3);
  CHECK(r_meeting_writes(bucket, 3, true).count == wire::Quorum::bucket_default);
}

TEST_CASE("a record that was written after its choice is not evicted") {
  Draft draft({}, {.roles = redis::record_roles});
  for (const BytesView key : {"a", "b", "c"}) draft.put(key, "value", 0);
  draft.finish();
  const Victims chosen{.revision = draft.revision(), .sort_keys = {"a", "b", "none"}};
  draft.put("b", "newer", 0);
  draft.finish();
  CHECK(evict(draft, chosen) == "ewa");
  CHECK(evict(draft, chosen) == "awa");
  CHECK(draft.size() == 2);
}

TEST_CASE("a Redis key goes with its elements, and other keys and plain records stay") {
  Draft draft({}, {.roles = redis::record_roles});
  run(draft, {"rpush", "list", "1", "2", "3"});
  run(draft, {"set", "text", "1"});
  draft.put("kept", "a plain record", 0);
  draft.finish();
  const Bytes list = redis::head_key("list");
  const Bytes text = redis::head_key("text");
  Victims victims{.are_redis_keys = true, .only_expiring = true, .revision = 100};
  victims.sort_keys = {list, text};
  run(draft, {"expire", "list", "100"});
  CHECK(evict(draft, victims) == "ea");
  victims = {.are_redis_keys = true, .revision = 100, .sort_keys = {"kept"}};
  CHECK(evict(draft, victims) == "a");
  CHECK(draft.size() == 2);
  CHECK_FALSE(register_function().run(draft, "\1"));
}

TEST_CASE("reads and writes count as uses, but a look at a key does not") {
  Draft draft({}, {.roles = redis::record_roles, .key = "register"});
  HeardUses uses;
  const auto heard = [&](const std::vector<BytesView>& words) {
    uses.last.clear();
    draft.set_uses(&uses);
    run(draft, words);
    return uses.last;
  };
  CHECK(heard({"set", "a", "1"}) == "aw");
  CHECK(heard({"get", "a"}) == "ar");
  CHECK(heard({"touch", "a"}) == "ar");
  CHECK(heard({"get", "absent"}).empty());
  CHECK(heard({"exists", "a"}).empty());
  CHECK(heard({"ttl", "a"}).empty());
  CHECK(heard({"keys", "*"}).empty());
  CHECK(heard({"expire", "a", "100"}) == "aw expires");
  CHECK(heard({"del", "a"}) == "ad");
}

}  // namespace coterie::eviction::function_test
