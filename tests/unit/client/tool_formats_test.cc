#include <doctest/doctest.h>

#include <string>

#include "base/random.h"
#include "base/sealed_file.h"
#include "base/utf8.h"
#include "client/values.h"
#include "tools/coterie/collect/log_cursor.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/tsv.h"

using namespace coterie;
using namespace coterie::tool;

namespace {

/// Returns random bytes. Text formats must escape many of them.
Bytes draw(Random& random, std::size_t least) {
  constexpr std::string_view special = "\t\n\r\\tnr\"{}\x7f\x80\xff";
  Bytes out;
  const std::size_t size = least + random.below(20);
  for (std::size_t i = 0; i < size; ++i) {
    out.push_back(random.chance(0.5) ? special[random.below(special.size())]
                                     : static_cast<char>(random.below(256)));
  }
  return out;
}

}  // namespace

TEST_CASE("any record survives both formats, as one line") {
  Random random(1);
  for (int i = 0; i < 20000; ++i) {
    FileRecord record{.key = draw(random, 1), .sort_key = {}, .value = draw(random, 0)};
    if (random.chance(0.3)) record.sort_key = draw(random, 1);
    const std::string tsv = to_tsv(record);
    CHECK(tsv.find_first_of("\n\r") == std::string::npos);
    const std::string json = to_json_line(record);
    CHECK(json.find('\n') == std::string::npos);
    const auto back = from_json_line(json);
    REQUIRE(back);
    CHECK(*back == record);
  }
}

TEST_CASE("tsv lines by hand") {
  CHECK(to_tsv({.key = "k", .sort_key = {}, .value = "v"}) == "k\tv");
  CHECK(to_tsv({.key = "k", .sort_key = "s", .value = "v"}) == "k\ts\tv");
  CHECK(to_tsv({.key = "a\tb", .sort_key = {}, .value = "c\nd\\e\rf"}) == "a\\tb\tc\\nd\\\\e\\rf");
  CHECK(unescape_tsv("a\\tb\\n\\r\\\\t") == "a\tb\n\r\\t");
  CHECK(unescape_tsv(" as it is ") == " as it is ");
  for (const char* wrong : {"\\x", "ends in\\"}) {
    CAPTURE(wrong);
    REQUIRE_FALSE(unescape_tsv(wrong));
    CHECK(unescape_tsv(wrong).error().code == ErrorCode::invalid_argument);
  }
}

TEST_CASE("json lines by hand") {
  CHECK(to_json_line({.key = "k", .sort_key = {}, .value = "v\""}) ==
        R"({"key":"k","value":"v\""})");
  CHECK(to_json_line({.key = "k", .sort_key = "s", .value = "\xff"}) ==
        R"({"key":"k","sort_key":"s","value_base64":"/w=="})");
  CHECK(from_json_line(R"({"value":"v","key":"\u00e9"})")->key == "\xc3\xa9");
  CHECK(to_json_line({.key = "k", .sort_key = {}, .value = "v", .expires_ms = 1796000000000}) ==
        R"({"key":"k","value":"v","expires_ms":1796000000000})");
  CHECK(from_json_line(R"({"key":"k","expires_ms":1796000000,"value":"v"})")
            .error()
            .message.contains("write 1796000000000"));
  CHECK(from_json_line(R"({"key":"k","expires_ms":1796000000000,"value":"v"})")->expires_ms ==
        1796000000000);
  for (const char* wrong :
       {"", "[]", "{}", "nonsense", R"({"key":"k"})", R"({"key":"","value":"v"})",
        R"({"key":1,"value":"v"})", R"({"key":"k","value":"v","ttl":1})",
        R"({"key":"k","value_base64":"?"})", R"({"key":"k","value":null})",
        R"({"key":"k","value":"v","expires_ms":"1"})",
        R"({"key":"k","value":"v","expires_ms":-1})"}) {
    CAPTURE(wrong);
    REQUIRE_FALSE(from_json_line(wrong));
    CHECK(from_json_line(wrong).error().code == ErrorCode::invalid_argument);
  }
}

TEST_CASE("the shape of --json") {
  const client::Key key{.bucket = "words", .partition_key = "k"};
  const client::GetResult found{
      .context = client::Context::from_bytes("\x01\x02"),
      .siblings = {{.value = "v", .timestamp = {7U << 16}}, {.value = "\xff", .expires_ms = 9}}};
  CHECK(
      to_json(key, found) ==
      R"({"bucket":"words","key":"k","found":true,"weak":false,"stand_ins":0,"context":"AQI=","siblings":)"
      R"([{"value":"v","timestamp_ms":7},{"value_base64":"/w==","timestamp_ms":0,)"
      R"("expires_ms":9}],"revision":0})");
  CHECK(
      to_json(key, client::GetResult{}) ==
      R"({"bucket":"words","key":"k","found":false,"weak":false,"stand_ins":0,"context":"","siblings":[],"revision":0})");
  CHECK(
      to_json(key, client::PutResult{.siblings = 2}) ==
      R"({"bucket":"words","key":"k","context":"","siblings":2,"weak":false,"stand_ins":0,"revision":0})");
  CHECK(
      to_json(Error{.code = ErrorCode::unknown_outcome, .message = "who\xff"}) ==
      "{\"error\":{\"code\":\"unknown_outcome\",\"message\":\"who\xef\xbf\xbd\",\"in_doubt\":true,"
      "\"retryable\":true}}");
}

TEST_CASE("UTF-8 is told from other bytes") {
  for (const char* good :
       {"", "a", "\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x98\x80", "\xf4\x8f\xbf\xbf"}) {
    CHECK(is_utf8(good));
  }
  for (const char* bad : {"\x80", "\xc0\x80", "\xc1\xbf", "\xc3", "\xe0\x80\x80", "\xed\xa0\x80",
                          "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xe2\x82", "\xff"}) {
    CHECK_FALSE(is_utf8(bad));
  }
}

TEST_CASE("the cursor of logs has these bytes, and a cut one is refused") {
  const LogCursor cursor{
      "b", "*", 1, {{"n", "t", "p", "l", {2, 3}, 4, 5, 6, 7, 8, 9, 10, 11, 12, true, false}}};
  const auto number = [](char value) { return value + Bytes(7, '\0'); };
  Bytes content = "\1b\1*" + number(1);
  const std::size_t head_bytes = content.size();
  content += "\1n\1t\1p\1l";
  for (char value = 2; value <= 12; ++value) content += number(value);
  content += Bytes{1, 0};
  const SealedFile envelope{.name = "cursor", .format = 2};
  CHECK(cursor.encode() == envelope.seal(content));
  CHECK(LogCursor::decode(envelope.seal(content)).value().logs == cursor.logs);
  for (std::size_t size = 0; size < content.size(); ++size) {
    CHECK(LogCursor::decode(envelope.seal(content.substr(0, size))).has_value() ==
          (size == head_bytes));
  }
}

TEST_CASE("any set or map survives its JSON line and its readable form") {
  Random random(2);
  for (int i = 0; i < 1000; ++i) {
    client::TypedValue value{.type = i % 2 == 0 ? client::ValueType::set : client::ValueType::map};
    for (std::uint64_t left = 1 + random.below(3); left > 0; --left) {
      const Bytes name = random.chance(0.7) ? std::to_string(left) : draw(random, 0);
      value.members.insert(name);
      value.fields[name] = static_cast<std::int64_t>(random.next()) >> random.below(64);
      if (random.chance(0.5)) value.fields[name] = draw(random, 0);
    }
    const Bytes encoded = client::encode_value(value).value;
    const FileRecord record{.key = "k", .sort_key = {}, .value = encoded, .type = value.type};
    CHECK(from_json_line(to_json_line(record)).value() == record);
    CHECK(parse_value(value.type, readable_value(value.type, encoded)).value() == encoded);
  }
}

TEST_CASE("a value that does not fit its type is refused") {
  for (const std::string rest :
       {R"("counter","value":"1x")", R"("counter","value":9223372036854775808)",
        R"("counter","value":1.0)", R"("counter")", R"("set","value":[])", R"("set","value":[1])",
        R"("set","value":"a")", R"("set","value":[{"base64":"?"}])", R"("map","value":{})",
        R"("map","value":{"a":null})", R"("map","value":{"a":1e30})", R"("map","value":[["a"]])",
        R"("map","value":[["a",1],["a",2]])", R"("list","value":"a")", R"(1,"value":"a")"}) {
    CAPTURE(rest);
    CHECK_FALSE(from_json_line(R"({"key":"k","type":)" + rest + "}"));
  }
  CHECK(from_json_line(R"({"key":"k","type":"counter","value":-5})")->value == "-5");
  CHECK_FALSE(parse_value(client::ValueType::counter, "\xff"));
  CHECK_FALSE(parse_value(client::ValueType::set, R"(["a")"));
}
