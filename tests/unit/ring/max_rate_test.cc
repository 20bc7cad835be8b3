#include <doctest/doctest.h>

#include "base/text/rates.h"
#include "ring/bucket_entries.h"
#include "ring/file_store.h"
#include "ring/succession.h"
#include "ring/transition/entries.h"
#include "tests/unit/ring/epoch_samples.h"

namespace coterie::max_rate_test {

StatedRate limits_of(const EpochContents& contents, std::string_view name) {
  const auto bucket = std::ranges::find(contents.buckets, name, &Bucket::name);
  REQUIRE(bucket != contents.buckets.end());
  return {bucket->max_requests_per_second, bucket->max_bytes_per_second};
}

EpochContents draft() {
  return transition::following(*first_epoch(epoch_samples::birth_of(3)));
}

TEST_CASE("a rate is a number of requests, a size, both, or none") {
  const std::pair<const char*, StatedRate> cases[] = {{"1000", {.requests = 1000}},
                                                      {"1000/s", {.requests = 1000}},
                                                      {"1000B", {.bytes = 1000}},
                                                      {"1.5 mb/s", {.bytes = 1'500'000}},
                                                      {"10MiB/s, 7", {7, 10 << 20}},
                                                      {"none", {0, 0}},
                                                      {"0", {0, 0}},
                                                      {"0B", {.bytes = 0}},
                                                      {"5kB,none", {0, 5000}},
                                                      {"none,5", {5, 0}}};
  for (const auto& [text, rate] : cases)
    CHECK_MESSAGE((rate_in(text).value() == rate), std::string(text));
  for (const char* text : {"fast", "-1", "1.5", "1,000,000", "1kB,2kB", "5,", "/s", "10/m",
                           "99999999999999999999", "1,000", "10,000/s"}) {
    CHECK_MESSAGE(!rate_in(text), std::string(text));
  }
  CHECK(rate_text({1000, 10 << 20}) == "1000/s,10MiB/s");
  CHECK(rate_text({0, 1001}) == "1001B/s");
  CHECK(rate_text({0, 0}).empty());
  CHECK(rate_words({1, 2000}) == "1 request and 2kB per second");
}

TEST_CASE("each rate limit is set and removed alone") {
  EpochContents next = draft();
  REQUIRE(set_bucket(next, "words", {.max_rate = {.requests = 5}}));
  REQUIRE(set_bucket(next, "words", {.max_rate = {.bytes = 6}}));
  CHECK((limits_of(next, "words") == StatedRate{5, 6}));
  const Epoch limited = Epoch::make(next).value();
  next = transition::following(limited);
  REQUIRE(set_bucket(next, "words", {.max_rate = {.requests = 0}}));
  CHECK((limits_of(next, "words") == StatedRate{0, 6}));
  REQUIRE(set_bucket(next, "words", {.max_rate = {0, 0}}));
  CHECK(check_succession(limited, Epoch::make(next).value()));
  CHECK_FALSE(set_bucket(next, "words", {.max_rate = {.bytes = max_rate_most + 1}}));
  CHECK_FALSE(create_bucket(next, {.name = "a", .max_requests_per_second = max_rate_most + 1}));
}

TEST_CASE("the buckets of files can have a rate limit, but those of the cluster cannot") {
  EpochContents next = draft();
  REQUIRE(create_file_store(next));
  CHECK(set_bucket(next, file_index_name, {.max_rate = {.requests = 5}}));
  CHECK(set_bucket(next, file_blocks_name, {.max_rate = {.bytes = 5}}));
  for (const std::string_view name : {system_bucket_name, cursor_bucket_name}) {
    REQUIRE(create_bucket(next, {.name = std::string(name), .kind = BucketKind::linearizable}));
    const auto refused = set_bucket(next, name, {.max_rate = {.requests = 5}});
    REQUIRE_FALSE(refused);
    CHECK(refused.error().message.contains("cannot have a rate limit"));
  }
}

TEST_CASE("a restored bucket keeps each present rate limit, and otherwise that of the backup") {
  EpochContents next = draft();
  REQUIRE(set_bucket(next, "words", {.max_rate = {.requests = 5}}));
  REQUIRE(set_bucket(next, "sessions", {.max_rate = {7, 8}}));
  REQUIRE(create_bucket(
      next, {.name = "restoring 0", .max_requests_per_second = 1, .max_bytes_per_second = 2}));
  REQUIRE(create_bucket(next, {.name = "restoring 1"}));  // from a backup of an older release
  const std::string names[] = {"words", "sessions"};
  REQUIRE(finish_restore(next, "restoring ", names));
  CHECK((limits_of(next, "words") == StatedRate{5, 2}));
  CHECK((limits_of(next, "sessions") == StatedRate{7, 8}));
}

}  // namespace coterie::max_rate_test
