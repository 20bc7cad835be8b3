// Queries of indexes.

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

#include "base/limits/index_limits.h"
#include "tests/unit/client/fake_cluster.h"

namespace coterie::queries_test {

using namespace coterie::client_tests;
using client::QueryValue;
using wire::TermType;

namespace {

struct Queries : Bench {
  explicit Queries(client::Options options = {}) : Bench(std::move(options)) {
    always(Answer::of(wire::FindReply{}));
  }
  void always(const Answer& answer) {
    cluster.answer = [answer](const Request&) { return answer; };
  }
  Result<client::ScanPage> find(const client::FindOptions& options = {},
                                const client::Cursor& cursor = {}) {
    std::optional<Result<client::ScanPage>> out;
    core.find(query, cursor, options, [&out](auto result) { out = std::move(result); });
    REQUIRE(time.run_until([&out] { return out.has_value(); }));
    return *out;
  }
  Error refusal(const client::FindOptions& options = {}, const client::Cursor& cursor = {}) {
    const auto page = find(options, cursor);
    REQUIRE_FALSE(page);
    return page.error();
  }
  [[nodiscard]] wire::Find last_sent() const {
    return *wire::decode<wire::Find>(cluster.requests.back().body);
  }

  client::Query query{.bucket = "words", .index = "by_length"};
};

bool is_written_as(const QueryValue& value, TermType type, BytesView text) {
  return value.type() == type && value.text() == text;
}

}  // namespace

TEST_CASE("queries: a value keeps its type and its digits") {
  static_assert(!std::is_constructible_v<QueryValue, const int*>);
  CHECK(is_written_as("true", TermType::text, "true"));
  CHECK(is_written_as(false, TermType::truth, "false"));
  CHECK(is_written_as(0, TermType::number, "0"));
  CHECK(is_written_as(INT64_MIN, TermType::number, "-9223372036854775808"));
  CHECK(is_written_as(UINT64_MAX, TermType::number, "18446744073709551615"));
  CHECK(is_written_as(0.30000000000000004, TermType::number, "0.30000000000000004"));
  CHECK(is_written_as(0.1F, TermType::number, "0.1"));
  CHECK(is_written_as(1e100, TermType::number, "1e+100"));
  CHECK(is_written_as(QueryValue::word("5"), TermType::word, "5"));
}

TEST_CASE_FIXTURE(Queries, "queries: the node gets all parts of a query") {
  query.equal = {"ann", 7};
  query.from = "";
  query.to = "n";
  query.partition_key = "k";
  query.descending = true;
  REQUIRE(find({.r = {1}, .page_records = 20, .shape = client::RangeShape::keys}, {"place"}));
  const wire::Find sent = last_sent();
  CHECK(sent.index == "by_length");
  REQUIRE(sent.equal.size() == 2);
  CHECK(sent.equal[0].text == "ann");
  CHECK(sent.equal[1].type == TermType::number);
  CHECK(sent.from.value().text.empty());
  CHECK(sent.to.value().text == "n");
  CHECK_FALSE(sent.prefix.has_value());
  CHECK(sent.partition_key == "k");
  CHECK(sent.cursor == "place");
  CHECK(sent.limit_records == 20);
  CHECK(sent.r.count == 1);
  CHECK(sent.descends);
  CHECK(sent.shape == client::RangeShape::keys);
}

TEST_CASE_FIXTURE(Queries, "queries: only a page without a cursor is the last") {
  always(Answer::of(wire::FindReply{.cursor = "more", .count = 3}));
  const auto first = find();
  REQUIRE(first);
  CHECK_FALSE(first->is_last);
  CHECK(first->next.bytes == "more");
  CHECK(first->count == 3);
  const wire::ScanEntry entry{
      .partition_key = "k", .sort_key = "s", .context = "seen", .siblings = {{.value = "v"}}};
  always(Answer::of(wire::FindReply{.entries = {entry}}));
  const auto last = find({}, first->next);
  REQUIRE(last);
  CHECK(last->is_last);
  REQUIRE(last->records.size() == 1);
  CHECK(last->records[0].sort_key == "s");
  CHECK(last->records[0].context.bytes() == "seen");
  CHECK(last->records[0].one_value().value() == "v");
}

TEST_CASE_FIXTURE(Queries, "queries: a wrong query is refused before it is sent") {
  const Bytes long_cursor(limits::query_cursor_bytes + 1, 'c');
  CHECK(refusal({}, {long_cursor}).message.contains("cursor"));
  query.to = std::numeric_limits<double>::infinity();
  CHECK(refusal().message.contains("`to`"));
  query.from = Bytes(limits::query_value_bytes + 1, 'v');
  CHECK(refusal().code == ErrorCode::too_large);
  query.equal = {1, std::numeric_limits<double>::quiet_NaN()};
  CHECK(refusal().message.contains("`equal[1]`"));
  query.equal = {1, 2, 3, 4, 5};
  CHECK(refusal().message.contains("5 equal values"));
  query.index.clear();
  CHECK(refusal().message.contains("name of an index"));
  CHECK(cluster.requests.empty());
}

TEST_CASE_FIXTURE(Queries, "queries: all shards coordinate, but only owners for a partition key") {
  for (int i = 0; i < 100; ++i) REQUIRE(find());
  std::set<std::pair<std::size_t, ShardIndex>> asked;
  for (const Request& request : cluster.requests) asked.emplace(request.node, request.shard);
  CHECK(asked.size() == 2 * FakeCluster::nodes);
  query.partition_key = "k";
  for (int i = 0; i < 20; ++i) {
    REQUIRE(find());
    CHECK(std::ranges::count(owners("k"), cluster.requests.back().node) == 1);
  }
}

TEST_CASE("queries: a client stays in its site, and a local quorum needs one") {
  Queries west(client::Options{.site = "west"});
  west.cluster.use_three_sites(2);
  for (int i = 0; i < 10; ++i) REQUIRE(west.find());
  for (const Request& request : west.cluster.requests) CHECK(request.node == 1);
  Queries nowhere;
  nowhere.cluster.use_three_sites(2);
  CHECK(nowhere.refusal({.r = {client::Quorum::local}}).code == ErrorCode::invalid_argument);
}

TEST_CASE_FIXTURE(Queries, "queries: another node is asked after a failure") {
  Answer failure = Answer::hang_up();
  SUBCASE("a lost connection") {}
  SUBCASE("silence") {
    failure = Answer::silence();
  }
  SUBCASE("an error") {
    failure = Answer::error(ErrorCode::unavailable, 100);
  }
  cluster.answer = [&](const Request&) {
    return cluster.requests.size() == 1 ? failure : Answer::of(wire::FindReply{});
  };
  CHECK(find());
  REQUIRE(cluster.requests.size() == 2);
  CHECK(cluster.requests[0].node != cluster.requests[1].node);
}

TEST_CASE_FIXTURE(Queries, "queries: the caller learns that the index is being built") {
  Answer building = Answer::error(ErrorCode::unavailable, 1000);
  building.after = limits::query_try_time;
  always(building);
  const Error error = refusal();
  CHECK(error.code == ErrorCode::unavailable);
  CHECK(error.message == "said by the test");
  CHECK(error.retry_after_ms == 1000);
  CHECK(cluster.requests.size() == 1);
}

TEST_CASE_FIXTURE(Queries, "queries: a page says whether it is weak") {
  for (const bool is_weak : {false, true}) {
    always(Answer::of(wire::FindReply{.weak = is_weak}));
    CHECK(find().value().is_weak == is_weak);
  }
}

TEST_CASE_FIXTURE(Queries, "queries: an empty page says if the bounds are swapped") {
  query.from = 5;
  query.to = 20;
  CHECK(find()->warning.empty());
  std::swap(query.from, query.to);
  CHECK(find()->warning.contains("swap"));
  query.from = "10";
  query.to = "9";
  CHECK(find()->warning.empty());
}

TEST_CASE_FIXTURE(Queries, "queries: an older node never gets one") {
  cluster.is_old = {true, true, true};
  CHECK(refusal().code == ErrorCode::unsupported_version);
  CHECK(cluster.requests.empty());
}

}  // namespace coterie::queries_test
