#include "ring/bucket_entries.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "ring/birth.h"
#include "ring/epoch_codec.h"
#include "ring/file_store.h"
#include "ring/succession.h"
#include "ring/transition/entries.h"
#include "tests/unit/ring/epoch_samples.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

Epoch base() {
  EpochContents contents = first_epoch(epoch_samples::birth_of(5))->contents();
  contents.buckets = {{.id = BucketId{4}, .name = "words"}};
  return *Epoch::make(std::move(contents));
}

ErrorCode code(const Result<void>& result) {
  REQUIRE_FALSE(result);
  return result.error().code;
}

}  // namespace

TEST_CASE("a bucket is created under an id that none had, and raised") {
  EpochContents next = transition::following(base());
  REQUIRE(create_bucket(next, {.name = "fresh", .sloppy = true}));
  CHECK(next.buckets.back().id == BucketId{5});
  REQUIRE(set_bucket(next, "words", {.r = 3, .w = {}, .default_ttl = 5s}));
  CHECK(next.buckets.front().r == 3);
  CHECK(next.buckets.front().w == 2);
  CHECK(next.buckets.front().default_ttl == 5s);
  const auto made = Epoch::make(std::move(next));
  REQUIRE(made);
  CHECK(check_succession(base(), *made));
}

TEST_CASE("what was raised is lowered again, as far as all numbers that ever were meet") {
  Epoch now = base();
  const auto set = [&now](std::optional<std::uint32_t> r,
                          std::optional<std::uint32_t> w) -> std::string {
    EpochContents next = transition::following(now);
    const auto done = set_bucket(next, "words", {.r = r, .w = w, .default_ttl = {}});
    if (!done) return done.error().message;
    auto made = Epoch::make(std::move(next));
    REQUIRE_MESSAGE(made, made.error().message);
    REQUIRE(check_succession(now, *made));
    now = *std::move(made);
    const auto smallest = transition::smallest_quorums(now);
    CHECK(smallest.r == now.buckets().front().lowest_r());
    CHECK(smallest.w == now.buckets().front().lowest_w());
    return {};
  };
  const auto has = [](const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  };
  CHECK(set(3, 3).empty());
  CHECK(now.buckets().front().least_r == 2);
  CHECK(transition::smallest_quorums(now).w == 2);
  CHECK(has(set(1, {}), "R cannot be 1, because W has been 2"));
  CHECK(has(set({}, 1), "W cannot be 1, because R has been 2"));
  CHECK(has(set(3, 1), "W cannot be 1, because R has been 2"));
  CHECK(set(2, {}).empty());
  CHECK(now.buckets().front().least_r == 0);
  CHECK(now.buckets().front().least_w == 2);
  CHECK(set({}, 2).empty());
  CHECK(now.buckets().front() == base().buckets().front());
  // W has always been 3 in this bucket, so every read meets every write even with R = 1.
  EpochContents strict = base().contents();
  strict.buckets.front().r = strict.buckets.front().w = 3;
  now = *Epoch::make(std::move(strict));
  CHECK(set(1, {}).empty());
  CHECK(set(3, {}).empty());
  CHECK(has(set({}, 2), "W cannot be 2, because R has been 1"));
}

TEST_CASE("beside a change no bucket has R or W below all others, and the change is named") {
  const Epoch stable = base();
  EpochContents contents = transition::following(stable);
  const auto from = stable.owners(PartitionId{0});
  std::vector<NodeId> owners(from.begin(), from.end());
  for (const Member& member : contents.members) {
    if (!stable.owns(member.id, PartitionId{0})) owners.front() = member.id;
  }
  REQUIRE(
      transition::open_change(contents, {{.partition = PartitionId{0}, .new_owners = owners}}, {}));
  const Epoch open = *Epoch::make(std::move(contents));
  EpochContents next = transition::following(open);
  Bucket weak{.name = "weak"};
  weak.r = 3;
  weak.w = 1;
  const auto refused = create_bucket(next, weak);
  CHECK(code(refused) == ErrorCode::refused);
  const auto named = "after the end of change " + std::to_string(open.changes().front().id);
  CHECK(refused.error().message.find(named) != std::string::npos);
  REQUIRE(create_bucket(next, {.name = "fresh"}));
  const auto made = Epoch::make(std::move(next));
  REQUIRE(made);
  CHECK(check_succession(open, *made));
}

TEST_CASE("W goes below what met a lower R once requests from then are fenced") {
  Epoch now = base();
  const auto entry = [&now](auto change) -> std::string {
    EpochContents next = transition::following(now);
    const Result<void> done = change(next);
    if (!done) return done.error().message;
    auto made = Epoch::make(std::move(next));
    REQUIRE_MESSAGE(made, made.error().message);
    const auto fine = check_succession(now, *made);
    REQUIRE_MESSAGE(fine, fine.error().message);
    now = *std::move(made);
    return {};
  };
  const auto set = [&entry](BucketSettings to) {
    return entry([to](EpochContents& next) { return set_bucket(next, "words", to); });
  };
  const auto step = [&](transition::Step one) {
    const auto id = now.changes().front().id;
    return entry([=](EpochContents& next) { return transition::take_step(next, id, one); });
  };
  const auto fence = [&entry] { return entry(transition::open_fence); };
  const auto has = [](const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  };
  CHECK(has(fence(), "a fence is not needed"));
  CHECK(set({.r = 3, .w = {}, .default_ttl = {}}).empty());
  const BucketSettings lower{.r = {}, .w = 1, .default_ttl = {}};
  CHECK(has(set(lower),
            "because R has been 2, and reads could then miss acknowledged writes; run "
            "`cluster-admin bucket fence`"));
  CHECK(fence().empty());
  CHECK(has(fence(), "under way"));
  for (std::uint32_t p = 0; p < now.partitions(); ++p) {
    const auto at = now.at(PartitionId{p});
    CHECK(at.stage == Stage::open);
    CHECK(std::ranges::equal(at.old_owners, at.new_owners));
  }
  CHECK(has(set({.r = {}, .w = 3, .default_ttl = {}}), "moves all partitions"));
  CHECK(set({.r = {}, .w = {}, .default_ttl = 7s}).empty());
  CHECK(step(transition::Step::cut_over).empty());
  CHECK(now.buckets().front().least_r == 2);
  // Voters refuse an epoch that forgets the smallest R too early. They also refuse one that changes
  // R or W at the same time.
  for (const bool is_early : {false, true}) {
    EpochContents next = transition::following(now);
    if (is_early) next.buckets.front().least_r = 0;
    if (!is_early) next.buckets.front().w = 3, next.buckets.front().least_w = 2;
    CHECK_FALSE(check_succession(now, *Epoch::make(std::move(next))));
  }
  CHECK(step(transition::Step::finish).empty());
  CHECK(now.buckets().front().least_r == 0);
  CHECK(set(lower).empty());
  CHECK(transition::smallest_quorums(now).w == 1);
  CHECK(has(set({.r = 2, .w = 3, .default_ttl = {}}), "R cannot be 2, because W has been 1"));
  // If the change is aborted, the bucket must still remember its smallest R.
  now = base();
  CHECK(set({.r = 3, .w = {}, .default_ttl = {}}).empty());
  CHECK(fence().empty());
  CHECK(step(transition::Step::abort).empty());
  CHECK(step(transition::Step::end_abort).empty());
  CHECK(now.buckets().front().least_r == 2);
}

TEST_CASE("what a bucket cannot be is refused, and nothing changes") {
  EpochContents next = transition::following(base());
  const EpochContents before = next;
  CHECK(code(create_bucket(next, {.name = "words"})) == ErrorCode::refused);
  CHECK(code(create_bucket(next, {.name = "two words"})) == ErrorCode::invalid_argument);
  CHECK(code(create_bucket(next, {.name = "weak", .r = 1})) == ErrorCode::invalid_argument);
  CHECK(code(set_bucket(next, "none", {.r = 3, .w = {}, .default_ttl = {}})) ==
        ErrorCode::unknown_bucket);
  CHECK(code(set_bucket(next, "words", {.r = 4, .w = {}, .default_ttl = {}})) ==
        ErrorCode::invalid_argument);
  CHECK(code(set_bucket(next, "words", {.r = 1, .w = 3, .default_ttl = {}})) == ErrorCode::refused);
  CHECK(code(set_bucket(next, "words", {.r = 1, .w = 2, .default_ttl = {}})) ==
        ErrorCode::invalid_argument);
  CHECK(code(set_bucket(next, "words", {.r = 0, .w = {}, .default_ttl = {}})) ==
        ErrorCode::invalid_argument);
  CHECK(code(set_bucket(next, "words", {.r = 2, .w = {}, .default_ttl = {}})) ==
        ErrorCode::refused);
  CHECK(next == before);
}

TEST_CASE("nobody votes for a bucket whose rules changed") {
  const auto accepts = [](auto change) {
    EpochContents next = transition::following(base());
    change(next.buckets.front());
    return check_succession(base(), *Epoch::make(std::move(next))).has_value();
  };
  CHECK(accepts([](Bucket& bucket) { bucket.w = 3, bucket.least_w = 2; }));
  CHECK_FALSE(accepts([](Bucket& bucket) { bucket.sloppy = true; }));
  CHECK_FALSE(accepts([](Bucket& bucket) { bucket.durability = Durability::interval; }));
  CHECK_FALSE(accepts([](Bucket& bucket) { bucket.resolver = Resolver::lww; }));
}

TEST_CASE("a deleted bucket's name is used again, but not its id or its revisions") {
  EpochContents next = transition::following(base());
  const Bucket locks{.name = "locks", .kind = BucketKind::linearizable};
  REQUIRE(create_bucket(next, locks));
  const Epoch before = *Epoch::make(next);
  next = transition::following(before);
  REQUIRE(delete_bucket(next, "locks"));
  CHECK(code(delete_bucket(next, "locks")) == ErrorCode::unknown_bucket);
  const Epoch after = *Epoch::make(next);
  CHECK(check_succession(before, after));
  CHECK(after.was_deleted(BucketId{5}));

  next = transition::following(after);
  REQUIRE(create_bucket(next, locks));
  CHECK(next.buckets.back().id == BucketId{6});
  CHECK(next.buckets.back().revision_base > 1ULL << 32);
  CHECK(decode_epoch(encode_epoch(*Epoch::make(next)))->contents() == next);
  next.buckets.back().id = BucketId{5};
  CHECK_FALSE(check_succession(after, *Epoch::make(next)));
  REQUIRE(create_bucket(next, {.name = std::string(system_bucket_name)}));
  CHECK(code(delete_bucket(next, system_bucket_name)) == ErrorCode::refused);
}

TEST_CASE("an emptied bucket has new ids and higher revisions, and keeps all else") {
  EpochContents next = transition::following(base());
  const Index by_kind{.name = "by_kind", .fields = {"kind"}, .form = TermForm::hashed};
  REQUIRE(create_bucket(next, {.name = "shop",
                               .resolver = Resolver::lww,
                               .default_ttl = 5s,
                               .database_number = 3,
                               .max_requests_per_second = 100,
                               .indexes = {by_kind}}));
  REQUIRE(set_bucket(next, "shop", {.r = 3, .w = 3, .default_ttl = {}}));
  REQUIRE(create_bucket(next, {.name = "locks", .kind = BucketKind::linearizable}));
  Epoch now = *Epoch::make(next);
  const auto empty = [&now](const char* name) {
    EpochContents draft = transition::following(now);
    REQUIRE(empty_bucket(draft, name));
    const Epoch after = *Epoch::make(draft);
    CHECK(check_succession(now, after));
    CHECK(after.was_deleted(now.bucket(name)->id));
    now = after;
    return *now.bucket(name);
  };

  Bucket expected = *now.bucket("shop");
  const Bucket shop = empty("shop");
  CHECK(shop.indexes.at(0).id != expected.indexes.at(0).id);
  expected.id = BucketId{7};
  expected.indexes.at(0).id = shop.indexes.at(0).id;
  expected.least_r = expected.least_w = 0;
  CHECK(shop == expected);

  const Bucket first = empty("locks");
  const Bucket second = empty("locks");
  CHECK(first.revision_base > 1ULL << 32);
  CHECK(second.revision_base > first.revision_base + (1ULL << 32));
  CHECK(second.id == BucketId{9});
}

TEST_CASE("the cluster's own buckets are not emptied, nor are locks during their restore") {
  EpochContents next = transition::following(base());
  CHECK(code(empty_bucket(next, "absent")) == ErrorCode::unknown_bucket);
  REQUIRE(create_file_store(next));
  for (const std::string_view name : {system_bucket_name, cursor_bucket_name}) {
    REQUIRE(create_bucket(next, {.name = std::string(name)}));
  }
  for (const char* name : {"locks", "restoring a-0"}) {
    REQUIRE(create_bucket(next, {.name = name, .kind = BucketKind::linearizable}));
  }
  for (const Bucket& bucket : std::vector(next.buckets)) {
    CAPTURE(bucket.name);
    if (bucket.name != "words") CHECK(code(empty_bucket(next, bucket.name)) == ErrorCode::refused);
  }
  CHECK(empty_bucket(next, "words"));
}

TEST_CASE("a staging bucket takes the place of the bucket with its name") {
  EpochContents next = transition::following(base());
  REQUIRE(create_bucket(next, {.name = "restoring a-0"}));
  const Epoch before = *Epoch::make(next);
  const std::vector<std::string> names = {"words"};
  CHECK(code(finish_restore(next, "restoring b-", names)) == ErrorCode::unknown_bucket);
  next = transition::following(before);
  REQUIRE(finish_restore(next, "restoring a-", names));
  const Epoch after = *Epoch::make(next);
  CHECK(check_succession(before, after));
  CHECK(after.bucket("words")->id == BucketId{5});
  CHECK(after.was_deleted(BucketId{4}));
}
