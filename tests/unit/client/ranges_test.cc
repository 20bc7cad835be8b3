// Ranges in all their shapes, the delete of a range, and rate limits.

#include <doctest/doctest.h>

#include <optional>

#include "ring/birth.h"
#include "tests/unit/client/fake_cluster.h"
#include "tools/cli/error_json.h"

namespace coterie::ranges_test {

using namespace coterie::client_tests;
using namespace std::chrono_literals;
using client::RangeShape;

namespace {

struct Ranges : Bench {
  Ranges() {
    BirthInput input{.cluster = cluster.epoch->cluster(), .partitions = 64, .replicas = 3};
    input.buckets = {{.id = {}, .name = "words", .r = 2, .w = 2},
                     {.id = {}, .name = "ordered", .r = 2, .w = 2}};
    input.buckets.back().kind = BucketKind::linearizable;
    for (std::size_t i = 0; i < FakeCluster::nodes; ++i) {
      input.members.push_back({.id = cluster.id(i), .address = "10.0.0.1:1"});
    }
    cluster.epoch = std::make_shared<const Epoch>(*first_epoch(std::move(input)));
  }
  void always(const Answer& answer) {
    cluster.answer = [answer](const Request&) { return answer; };
  }
  Result<client::ScanPage> page(const client::Range& range, const client::ScanOptions& options,
                                const client::Cursor& cursor = {}) {
    std::optional<Result<client::ScanPage>> out;
    core.scan(range, cursor, options, [&out](auto result) { out = std::move(result); });
    REQUIRE(time.run_until([&out] { return out.has_value(); }));
    return *out;
  }
  Result<client::RemovedRange> remove(const client::Range& range,
                                      const client::RemoveRangeOptions& options = {}) {
    std::optional<Result<client::RemovedRange>> out;
    core.remove_range(range, options, [&out](auto result) { out = std::move(result); });
    REQUIRE(time.run_until([&out] { return out.has_value(); }));
    return *out;
  }
  [[nodiscard]] wire::RemoveRange last_removal() const {
    return *wire::decode<wire::RemoveRange>(cluster.requests.back().body);
  }
  [[nodiscard]] wire::RangeRead last_read() const {
    return *wire::decode_range(wire::decode<wire::Apply>(cluster.requests.back().body)->arguments);
  }
};

template <class T>
ErrorCode code_of(const Result<T>& result) {
  REQUIRE_FALSE(result);
  return result.error().code;
}

Answer range_reply(const wire::RangeReply& reply) {
  const Bytes result = wire::encode(reply);
  return Answer::of(wire::ApplyReply{.revision = 1, .result = result});
}

Answer rate_limited(std::uint32_t wait_ms) {
  return Answer::of(wire::ErrorReply{.code = ErrorCode::overloaded,
                                     .retry_after_ms = wait_ms,
                                     .message = "too fast",
                                     .reason = ErrorReason::rate_limited});
}

}  // namespace

TEST_CASE_FIXTURE(Ranges, "ranges: a scan sends its prefix, direction and shape") {
  always(Answer::of(wire::ScanReply{.count = 7, .is_shaped = true}));
  const auto read = page({.bucket = "words", .partition_key = "k", .sort_key_prefix = "ab"},
                         {.descending = true, .shape = RangeShape::count});
  REQUIRE(read);
  CHECK(read->count == 7);
  const wire::Scan sent = cluster.requests.back().scan();
  CHECK(sent.sort_key_from == "ab");
  CHECK(sent.sort_key_to == "ac");
  CHECK(sent.descends);
  CHECK(sent.shape == RangeShape::count);
}

TEST_CASE_FIXTURE(Ranges, "ranges: a page says whether it is weak") {
  for (const bool is_weak : {false, true}) {
    always(Answer::of(wire::ScanReply{.weak = is_weak}));
    CHECK(page({"words", "k"}, {}).value().is_weak == is_weak);
  }
}

TEST_CASE_FIXTURE(Ranges, "ranges: a session's write without a receipt has an unknown outcome") {
  const client::Session session = client::Session::begin();
  always(Answer::of(wire::RemoveRangeReply{}));
  CHECK(code_of(remove({"words", "k"}, {.session = session})) == ErrorCode::unknown_outcome);
  always(Answer::of(wire::PutReply{}));
  CHECK(code_of(put("k", "v", {.session = session})) == ErrorCode::unknown_outcome);
  always(Answer::of(wire::ScanReply{}));
  CHECK(code_of(page({"words", "k"}, {.session = session})) == ErrorCode::unsupported_version);
  CHECK(cluster.requests.size() == 3);
}

TEST_CASE_FIXTURE(Ranges, "ranges: some requests need a partition key") {
  CHECK(code_of(page({"words"}, {.descending = true})) == ErrorCode::invalid_argument);
  CHECK(code_of(page({.bucket = "words", .sort_key_prefix = "a"}, {})) ==
        ErrorCode::invalid_argument);
  CHECK(code_of(remove({"words"})) == ErrorCode::invalid_argument);
  CHECK(cluster.requests.empty());
}

TEST_CASE_FIXTURE(Ranges, "ranges: a reply that has ignored the shape is an error") {
  always(Answer::of(wire::ScanReply{}));
  CHECK(code_of(page({"words", "k"}, {.descending = true})) == ErrorCode::unsupported_version);
  CHECK(code_of(page({"words"}, {.shape = RangeShape::keys})) == ErrorCode::unsupported_version);
  CHECK(page({.bucket = "words", .partition_key = "k", .sort_key_prefix = "a"}, {}));
}

TEST_CASE_FIXTURE(Ranges, "ranges: an older node never gets a request that it does not know") {
  always(Answer::of(wire::RemoveRangeReply{}));
  SUBCASE("one owner is new") {
    cluster.is_old = {true, false, true};
    for (const char* key : {"a", "b", "c", "d"}) CHECK(remove({"ordered", key}));
    for (const Request& request : cluster.requests) CHECK(request.node == 1);
  }
  SUBCASE("all owners are old") {
    cluster.is_old = {true, true, true};
    CHECK(code_of(remove({"words", "k"})) == ErrorCode::unsupported_version);
    CHECK(code_of(page({"ordered", "k"}, {.descending = true})) == ErrorCode::unsupported_version);
    CHECK(cluster.requests.empty());
  }
}

TEST_CASE_FIXTURE(Ranges, "ranges: a descending page of a register continues below its last key") {
  const client::Range range{"ordered", "k", "a", "z"};
  always(range_reply({.records = {{.sort_key = "m"}}, .has_more = true}));
  const auto first = page(range, {.descending = true});
  REQUIRE(first);
  REQUIRE(page(range, {.descending = true}, first->next));
  CHECK(last_read().from == "a");
  CHECK(last_read().to == "m");
  always(range_reply({.records = {{.sort_key = ""}}, .has_more = true}));
  CHECK(page({"ordered", "k"}, {.descending = true})->is_last);
}

TEST_CASE_FIXTURE(Ranges, "ranges: a count of a register continues where the node says") {
  always(range_reply({.has_more = true, .count = 5, .next = "m"}));
  const auto first = page({"ordered", "k"}, {.shape = RangeShape::count});
  REQUIRE(first);
  CHECK(first->count == 5);
  REQUIRE(page({"ordered", "k"}, {.shape = RangeShape::count}, first->next));
  CHECK(last_read().from == "m");
  CHECK(last_read().shape == RangeShape::count);
}

TEST_CASE_FIXTURE(Ranges, "ranges: a delete says how far it came") {
  always(Answer::of(wire::RemoveRangeReply{.removed = 3, .has_more = true, .next_sort_key = "ax"}));
  for (const char* bucket : {"words", "ordered"}) {
    const auto step = remove({.bucket = bucket, .partition_key = "k", .sort_key_prefix = "a"});
    REQUIRE(step);
    CHECK(step->removed == 3);
    CHECK_FALSE(step->is_done);
    CHECK(step->next_sort_key == "ax");
    CHECK(last_removal().sort_key_to == "b");
    CHECK(last_removal().not_after_ms > cluster.clock_ms() + 3000);
  }
  always(Answer::of(wire::RemoveRangeReply{.has_more = true}));
  CHECK(remove({"ordered", "k", "m"})->next_sort_key == "m");
}

TEST_CASE_FIXTURE(Ranges, "ranges: a delete in doubt is not repeated, and ends after its window") {
  SUBCASE("the connection breaks") {
    always(Answer::hang_up());
  }
  SUBCASE("the node is silent") {
    always(Answer::silence());
  }
  SUBCASE("the node does not know") {
    always(Answer::error(ErrorCode::unknown_outcome));
  }
  CHECK(code_of(remove({"words", "k"})) == ErrorCode::unknown_outcome);
  REQUIRE(cluster.requests.size() == 1);
  CHECK(last_removal().not_after_ms + 990 < cluster.clock_ms());
}

TEST_CASE_FIXTURE(Ranges, "rate limit: a call waits at one node, without a limit on attempts") {
  cluster.answer = [this](const Request&) {
    return cluster.requests.size() < 8 ? rate_limited(100) : Answer::of(wire::PutReply{});
  };
  const Instant began = time.now();
  CHECK(put("k", "v"));
  CHECK(time.now() - began >= 700ms);
  for (const Request& each : cluster.requests) CHECK(each.node == cluster.requests[0].node);
  CHECK(core.counters().rate_limited == 7);
  CHECK(core.counters().refused == 0);
}

TEST_CASE_FIXTURE(Ranges, "rate limit: the caller gets the wait if the deadline is too short") {
  for (const std::uint32_t wait_ms : {0U, 700U, 60'000U}) {
    always(rate_limited(wait_ms));
    const auto written = put("k", "v");
    REQUIRE_FALSE(written);
    CHECK(client::is_over_rate_limit(written.error()));
    CHECK(written.error().retry_after_ms == wait_ms);
    CHECK(tool::to_json(written.error()).contains("retry_after_ms"));
  }
}

TEST_CASE_FIXTURE(Ranges, "ranges: a mistyped bucket fails quickly, and for good") {
  const Instant began = time.now();
  const auto removed = remove({"wrods", "k"});
  CHECK(code_of(removed) == ErrorCode::unknown_bucket);
  CHECK(time.now() - began < 500ms);
  CHECK_FALSE(client::may_retry(removed.error()));
  CHECK(tool::to_json(removed.error()).contains("\"retryable\":false"));
}

}  // namespace coterie::ranges_test
