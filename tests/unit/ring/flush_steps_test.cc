#include <doctest/doctest.h>

#include <array>
#include <vector>

#include "ring/epoch_codec.h"
#include "ring/feeds.h"
#include "ring/flush/steps.h"
#include "tests/unit/ring/plan/samples.h"

namespace coterie::flush_steps_test {
namespace {

namespace samples = plan::samples;
using samples::node;

constexpr std::array database = {BucketId{2}};

/// Returns the next epoch, which must be a legal one and survive its encoding.
template <class Change>
Epoch after(const Epoch& base, Change change) {
  EpochContents next = transition::following(base);
  change(next);
  carry_feeds(base.contents(), next);
  const Epoch out = Epoch::make(std::move(next)).value();
  CHECK(check_succession(base, out));
  CHECK(decode_epoch(encode_epoch(out)).value() == out);
  return out;
}

Epoch with_database(std::uint64_t members) {
  return after(samples::cluster(samples::members(members)), [](EpochContents& next) {
    next.has_transactions = next.has_large_changes = true;
    next.buckets.push_back(
        {.id = database[0], .name = "redis", .kind = BucketKind::linearizable, .r = 2, .w = 2});
    next.buckets.back().feed.keep = std::chrono::seconds(60);
  });
}

Epoch prepared(const Epoch& base, NodeId flusher = node(1)) {
  return after(base, [&](EpochContents& next) { REQUIRE(prepare_flush(next, database, flusher)); });
}

Epoch flushed(const Epoch& base, const std::vector<NodeId>& missed = {}) {
  return after(prepared(base), [&](EpochContents& next) { commit_flush(next, missed); });
}

}  // namespace

TEST_CASE("a flush is prepared by one node, and then committed or given up") {
  const Epoch base = with_database(3);
  const Epoch first = prepared(base);
  CHECK(first != prepared(base, node(2)));
  EpochContents next = transition::following(first);
  CHECK(prepare_flush(next, std::array{BucketId{1}}, node(2)).error().code == ErrorCode::refused);
  next = transition::following(base);
  CHECK(prepare_flush(next, std::array{BucketId{9}}, node(2)).error().code ==
        ErrorCode::unknown_bucket);

  const Bucket kept = *after(first, give_up_flush).bucket(database[0]);
  CHECK((kept.flush_step == 2 && kept.flushes == 0));
  CHECK(kept.feed == base.bucket(database[0])->feed);
  const Epoch done = flushed(base);
  CHECK((done.bucket(database[0])->flush_step == 2 && done.bucket(database[0])->flushes == 1));
  CHECK(done.bucket(database[0])->feed.since == done.number().number);
  CHECK(done.buckets()[0] == base.buckets()[0]);

  next.buckets[1].flush_step = 2;
  next.buckets[1].flushes = 1;
  CHECK(!check_succession(base, Epoch::make(next).value()));
}

TEST_CASE("a bucket knows the last flush that each node has missed") {
  const Epoch epoch = flushed(flushed(flushed(with_database(5), {node(2), node(3)}), {node(3)}));
  const Bucket& bucket = *epoch.bucket(database[0]);
  CHECK(bucket.missed_flushes.size() == 2);
  CHECK(flush_state_of(bucket, node(1)).missed_by_any == 2);
  for (const std::uint64_t number : {1U, 2U, 3U}) {
    CHECK(flush_state_of(bucket, node(number)).missed_here == number - 1);
  }
}

TEST_CASE("a flush needs a majority of the old and of the new owners of every partition") {
  const Epoch three = with_database(3);
  CHECK(are_majorities(three, std::array{node(3), node(1)}));
  CHECK(!are_majorities(three, std::array{node(1)}));
  const Epoch growing = samples::planned(three, {plan::Join{samples::member(4)}}).next;
  CHECK(!are_majorities(growing, std::array{node(3), node(1)}));
  CHECK(are_majorities(growing, std::array{node(3), node(1), node(4)}));
}

TEST_CASE("a plan keeps its hash through flushes, but not through other changes") {
  const Epoch base = with_database(3);
  const std::vector<plan::StagedChange> staged = {plan::Join{samples::member(4)}};
  const std::uint64_t hash = samples::planned(base, staged).hash;
  for (const Epoch& later : {prepared(base), flushed(base, {node(2)})}) {
    CHECK(differs_only_by_flushes(base, later));
    CHECK(samples::planned(later, staged).hash == hash);
  }
  const Epoch other = after(flushed(base), [](EpochContents& next) { next.members[0].weight = 2; });
  CHECK(!differs_only_by_flushes(base, other));
  CHECK(samples::planned(other, staged).hash != hash);
}

}  // namespace coterie::flush_steps_test
