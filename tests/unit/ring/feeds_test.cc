#include "ring/feeds.h"

#include <doctest/doctest.h>

#include "ring/bucket_entries.h"
#include "ring/epoch_codec.h"
#include "ring/transition/entries.h"
#include "tests/unit/ring/epoch_samples.h"

namespace coterie {
namespace {

using epoch_samples::birth_of;

/// Returns the contents after an epoch in which `change` has happened.
template <class Change>
EpochContents carried(const EpochContents& base, Change change) {
  EpochContents next = base;
  ++next.number.number;
  change(next);
  carry_feeds(base, next);
  return next;
}

EpochContents with_feed(const EpochContents& base, int seconds) {
  return carried(base, [seconds](EpochContents& next) {
    REQUIRE(set_bucket(next, "events", {.feed_keep = std::chrono::seconds(seconds)}));
  });
}

EpochContents founded_with_feed() {
  BirthInput input = birth_of(5);
  input.buckets = {{.name = "events", .feed = {.keep = std::chrono::seconds(60)}}};
  return first_epoch(input)->contents();
}

TEST_CASE("a feed keeps its name until it is turned off") {
  const EpochContents first = founded_with_feed();
  CHECK(first.buckets[0].feed.since == 1);
  CHECK(first.buckets[1].name == cursor_bucket_name);
  CHECK(first.buckets[1].is_linearizable());
  CHECK(with_feed(first, 90).buckets[0].feed == Feed{.keep = std::chrono::seconds(90), .since = 1});
  const EpochContents off = with_feed(first, 0);
  CHECK(encode_epoch(*Epoch::make(off))[0] == 1);
  CHECK(with_feed(off, 60).buckets[0].feed.since == 3);
}

TEST_CASE("epochs count the members that have left, and remember the W before a resize") {
  EpochContents contents = founded_with_feed();
  contents = carried(contents, [](EpochContents& next) { next.members.resize(3); });
  CHECK(contents.departures == 2);
  const auto resize = [&](std::uint32_t copies) {
    contents = carried(contents, [copies](EpochContents& next) {
      next.replicas = copies;
      next.buckets[0].w = copies / 2 + 1;
    });
    return contents.buckets[0].feed.former_w;
  };
  CHECK(resize(1) == 2);
  CHECK(resize(3) == 1);
  CHECK(resize(5) == 1);
  CHECK(contents.buckets[0].feed.resized_in == contents.number.number);
  CHECK(contents.departures == 2);
}

TEST_CASE("a restored bucket takes over the feed of the bucket that it replaces") {
  const EpochContents staged = carried(founded_with_feed(), [](EpochContents& next) {
    REQUIRE(create_bucket(next, {.name = "restoring 0"}));
  });
  const EpochContents restored = carried(staged, [](EpochContents& next) {
    REQUIRE(finish_restore(next, "restoring ", std::vector<std::string>{"events"}));
  });
  CHECK(restored.buckets.back().feed == Feed{.keep = std::chrono::seconds(60), .since = 3});
}

TEST_CASE("the epoch that ends a change of owners gets no bucket of cursors") {
  EpochContents changing = founded_with_feed();
  changing.buckets.pop_back();
  changing.changes.push_back({.id = 1});
  const EpochContents ended = carried(changing, [](EpochContents& next) { next.changes.clear(); });
  CHECK(ended.buckets.size() == 1);
  CHECK(carried(ended, [](EpochContents&) {}).buckets.size() == 2);
}

TEST_CASE("golden bytes of an epoch with a feed") {
  EpochContents contents = founded_with_feed();
  contents.departures = 9;
  contents.buckets[0].feed = {std::chrono::seconds(60), 5, 6, 2};
  const Bytes bytes = encode_epoch(*Epoch::make(contents));
  CHECK(bytes.starts_with(Bytes("\x08\0", 2)));
  CHECK(bytes.substr(46, 3) == Bytes("\0\x09\x05", 3));  // no transactions, departures, members
  CHECK(bytes.contains(Bytes("\6events\0\2\2\0\0\0\0\0\0\0\0\0\0\x3c\5\6\2", 24)));
  CHECK(decode_epoch(bytes)->contents() == contents);
}

}  // namespace
}  // namespace coterie
