#include "node/ports/rest/formats/queries.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits/index_limits.h"
#include "base/text/base64.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/formats/requests.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

using Value = QueryValues::Value;
using wire::TermType;

struct UrlQuery {
  Parameters asked;
  Result<QueryValues> values;
};

UrlQuery read_url(std::string_view text) {
  const http::Pairs query = http::parse_query(text).value();
  const std::string_view names =
      "value from to prefix key key_encoding descending only limit cursor r";
  const Parameters asked = parse_parameters(query, names, {}).value();
  return {asked, values_in_url(query, asked)};
}

Value word_of(const char* text) {
  return {TermType::word, text};
}

TEST_CASE("the name of an index in a path is not taken for a key") {
  const Path path = parse_path("/v1/buckets/orders/indexes/by%5Ftown").value();
  CHECK(path.shape == "/v1/buckets/{bucket}/indexes/{index}");
  CHECK(path.index == "by_town");
  CHECK(path.name.empty());
  CHECK(parse_path("/v1/buckets/orders/indexes").value().shape == "/v1/buckets/{bucket}/indexes");
}

TEST_CASE("the values of a URL are words, keep their order, and may be empty") {
  const QueryValues values = read_url("value=b&from=7&value=&value=a+b&prefix=").values.value();
  const std::vector<Value> expected = {word_of("b"), word_of(""), word_of("a b")};
  CHECK(values.equal == expected);
  CHECK(values.from == word_of("7"));
  CHECK(!values.to);
  CHECK(values.prefix == word_of(""));

  const QueryValues binary = read_url("value=_w&to=YQ&key_encoding=base64").values.value();
  CHECK(binary.equal.at(0) == word_of("\xff"));
  CHECK(binary.to == word_of("a"));

  CHECK(read_url("value=1&value=2&value=3&value=4").values.has_value());
  const auto many = read_url("value=1&value=2&value=3&value=4&value=5").values;
  REQUIRE(!many);
  CHECK(status_of(many.error()) == 400);
  CHECK(many.error().message.contains("value has 5 values"));
}

TEST_CASE("a query gets all parameters, and the longest cursor") {
  const Bytes cursor(limits::query_cursor_bytes, '\xfe');
  UrlQuery url = read_url(
      "value=a&from=b&to=c&prefix=d&key=k&descending=true&only=keys&limit=7&r=2"
      "&cursor=" +
      to_url_base64(cursor));
  url.asked.index = "by_town";
  const wire::Find find = find_of(BucketId{9}, url.values.value(), url.asked);
  CHECK(find.bucket.value == 9);
  CHECK(find.index == "by_town");
  CHECK(find.equal.at(0).text == "a");
  CHECK(find.from.value().text == "b");
  CHECK(find.to.value().text == "c");
  CHECK(find.prefix.value().text == "d");
  CHECK(find.partition_key == "k");
  CHECK(find.cursor == cursor);
  CHECK(find.limit_records == 7);
  CHECK(find.r.count == 2);
  CHECK(find.descends);
  CHECK(find.shape == wire::RangeShape::keys);
}

TEST_CASE("the values of a body keep their types and their digits") {
  const std::string_view body = R"({"equal": ["1", 9007199254740993, false, {"base64": "/w=="}],
      "from": -0.10e-2, "to": 18446744073709551616, "prefix": ""})";
  const QueryValues values = values_in_body(body).value();
  const std::vector<Value> expected = {{TermType::text, "1"},
                                       {TermType::number, "9007199254740993"},
                                       {TermType::truth, "false"},
                                       {TermType::text, "\xff"}};
  CHECK(values.equal == expected);
  CHECK(values.from == Value{TermType::number, "-0.10e-2"});
  CHECK(values.to == Value{TermType::number, "18446744073709551616"});
  CHECK(values.prefix == Value{TermType::text, ""});
  CHECK(values_in_body("{}").value().equal.empty());
}

TEST_CASE("a fraction is still no amount") {
  const std::string_view body = R"({"operations": [{"op": "add", "amount": 1.0}]})";
  CHECK(!parse_change(body, false));
}

TEST_CASE("the error for a wrong body names the mistake") {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {R"({"equal": [1, {}]})", "equal[1] must be a string"},
      {R"({"to": 1, "through": 2})", "one upper bound"},
      {R"({"equal": [[1]]})", "it is a list"},
      {R"({"equal": [[[[[[[[[[1]]]]]]]]]]})", "equal[0] must be"},
      {R"({"equal": [{"a": 1}]})", "it is another object"},
      {R"({"equal": "ann"})", "equal must be a list"},
      {R"({"equal": null})", "equal must be a list"},
      {R"({"equal": [1, 2, 3, 4, 5]})", "equal has 5 values"},
      {R"({"from": null})", "it is null"},
      {R"({"to": {"base64": "?"}})", "to must be"},
      {R"({"prefix": []})", "prefix must be"},
      {R"({"limit": 1})", "limit is unknown"},
      {R"({"to": 1, "to": 2})", "given twice"},
      {"[1]", "must be a JSON object"},
      {"", "not valid JSON"}};
  for (const auto& row : rows) {
    CAPTURE(row.first);
    const auto values = values_in_body(row.first);
    REQUIRE(!values);
    CHECK(status_of(values.error()) == 400);
    CHECK(values.error().message.contains(row.second));
  }
}

TEST_CASE("a page of a query has the form of a range's page") {
  wire::FindReply page{.cursor = "\xff", .count = 3};
  page.entries.push_back({.partition_key = "k", .sort_key = "s", .context = "c", .siblings = {}});
  page.entries[0].siblings.push_back({.value = "a", .timestamp = {}});
  page.entries[0].siblings.push_back({.value = "b", .timestamp = {}});
  const Bytes records = R"({"records":[{"key":"k","sort_key":"s","context":"Yw==","values":[)"
                        R"({"type":"text","value":"a"},{"type":"text","value":"b"}]}],)"
                        R"("cursor":"_w"})";
  const Bytes keys = R"({"records":[{"key":"k","sort_key":"s"}],"cursor":"_w"})";
  const Bytes count = R"({"count":3,"cursor":"_w"})";
  const Bytes empty = R"({"records":[],"cursor":null})";
  CHECK(page_document(page, wire::RangeShape::records) == records);
  CHECK(page_document(page, wire::RangeShape::keys) == keys);
  CHECK(page_document(page, wire::RangeShape::count) == count);
  CHECK(page_document({}, wire::RangeShape::records) == empty);
}

TEST_CASE("a 503 has Retry-After if the error says how long to wait") {
  const auto lines_for = [](const Error& error) {
    Bytes lines;
    append_retry_header(lines, error, status_of(error));
    return lines;
  };
  const Error building{.code = ErrorCode::unavailable, .retry_after_ms = 1001};
  const Error unreachable{.code = ErrorCode::unavailable};
  CHECK(status_of(building) == 503);
  CHECK(lines_for(building) == "Retry-After: 2\r\n");
  CHECK(lines_for(unreachable).empty());
}

}  // namespace
}  // namespace coterie::rest
