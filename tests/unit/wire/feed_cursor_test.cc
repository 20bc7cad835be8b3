#include "base/wire/feed_cursor.h"

#include <doctest/doctest.h>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::wire {
namespace {

FeedCursor sample_cursor() {
  return {.bucket = "b",
          .cluster = {1, 2},
          .bucket_id = BucketId{3},
          .since = 4,
          .has_key_events = true,
          .first_partition = 5,
          .end_partition = 7,
          .phase = FeedCursor::Phase::reading,
          .next_partition = 6,
          .follows_gap = true,
          .pass = 8,
          .epoch = {1, 9},
          .settled_epoch = 10,
          .configurations = 11,
          .departures = 12,
          .nodes = {{.id = {13, 14}, .places = {{15, 16, 17}}, .is_missing = true}}};
}

TEST_CASE("golden bytes of a feed's cursor") {
  const auto small = [](char value, std::size_t bytes) { return value + Bytes(bytes - 1, '\0'); };
  Bytes golden = "\1\1b" + small(1, 8) + small(2, 8) + small(3, 4) + "\4\1" + small(5, 4) +
                 small(7, 4) + "\1" + small(6, 4) + "\1" + small(8, 8) + small(1, 4) +
                 "\x09\x0a\x0b\x0c\1" + small(13, 8) + small(14, 8) + "\2\1" + small(15, 8) +
                 "\x10" + small(17, 8);
  ByteWriter(golden).u64(hash64(golden));
  CHECK(encode(sample_cursor()) == golden);
  CHECK(decode_feed_cursor(golden) == sample_cursor());
}

TEST_CASE("a feed's cursor with any damaged byte is refused") {
  const Bytes bytes = encode(sample_cursor());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    Bytes damaged = bytes;
    damaged[at] ^= 1;
    CHECK(decode_feed_cursor(damaged).error().code == ErrorCode::corrupt);
    CHECK_FALSE(decode_feed_cursor(bytes.substr(0, at)));
  }
}

}  // namespace
}  // namespace coterie::wire
