#include "node/index/terms.h"

#include <doctest/doctest.h>

#include <bit>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/index/entry_format.h"
#include "tests/unit/index/rig.h"

namespace coterie::index::terms_test {

using Values = std::vector<Bytes>;

Values values_at(BytesView json, std::string_view path = ".") {
  JsonFields fields;
  Values out;
  fields.parse(json);
  fields.add_values(path, out);
  return out;
}

Bytes whole(std::int64_t number) {
  return encode_number(number);
}

/// Returns a JSON array of the numbers from 0 to `size` - 1.
std::string array_of(std::size_t size) {
  std::string out = "[0";
  for (std::size_t i = 1; i < size; ++i) out.append(",").append(std::to_string(i));
  return out + "]";
}

/// Returns a number and its encoding. Many of these numbers lie near a power of two.
std::pair<long double, Bytes> drawn_number(Random& random) {
  const std::uint64_t bits = random.chance(0.2)
                                 ? random.next()
                                 : (std::uint64_t{1} << random.below(64)) + random.below(5) - 2;
  const auto with_sign = static_cast<std::int64_t>(random.chance(0.5) ? bits : 0 - bits);
  const std::uint64_t kind = random.below(4);
  if (kind == 0) return {static_cast<long double>(bits), encode_number(bits)};
  if (kind == 1) return {static_cast<long double>(with_sign), encode_number(with_sign)};
  double real = kind == 2 ? static_cast<double>(with_sign) : std::bit_cast<double>(bits);
  if (std::isnan(real)) real = -0.0;
  return {static_cast<long double>(real), encode_number(real)};
}

TEST_CASE("encoded numbers sort like their values, whatever their types are") {
  Random random(1);
  std::vector<std::pair<long double, Bytes>> all;
  for (int i = 0; i < 20'000; ++i) all.push_back(drawn_number(random));
  std::sort(all.begin(), all.end());
  for (std::size_t i = 1; i < all.size(); ++i) {
    const auto& [low, high] = std::tie(all[i - 1], all[i]);
    REQUIRE((low.first < high.first ? low.second < high.second : low.second == high.second));
  }
  CHECK(encode_truth(false) < encode_truth(true));
  CHECK(encode_truth(true) < all.front().second);
  CHECK(all.back().second < encode_text(""));
}

TEST_CASE("encoded texts sort like their bytes, and prefixes find exactly their texts") {
  Values texts = {""};
  for (std::size_t i = 0; texts[i].size() < 3; ++i) {
    for (const char byte : {'\0', '\1', 'a', '\xff'}) texts.push_back(texts[i] + byte);
  }
  for (const Bytes& one : texts) {
    for (const Bytes& other : texts) {
      const Bytes term = encode_text(other);
      REQUIRE((encode_text(one) < term) == (one < other));
      REQUIRE(term.starts_with(encode_text(one)) == (one == other));
      const Bytes head = encode_prefix(one);
      REQUIRE((head <= term && term < end_of_prefix(head)) == other.starts_with(one));
    }
  }
}

TEST_CASE("the stored bytes of terms do not change") {
  CHECK(encode_truth(true) == "\1\1");
  CHECK(whole(1) == Bytes("\2\xbf\xf0\0\0\0\0\0\0\0\0", 11));
  CHECK(whole((std::int64_t{1} << 53) + 1) == Bytes("\2\xc3\x40\0\0\0\0\0\0\0\1", 11));
  CHECK(encode_text(BytesView("z\0z", 3)) == Bytes("\3z\0\xffz\0\0", 7));
}

TEST_CASE("each way to write a number gives the same term, and 64-bit integers stay exact") {
  CHECK(values_at("[1, 1.0, 1e0, 10E-1]") == Values(4, whole(1)));
  CHECK(values_at("[0, -0, -0.0, 0e5]") == Values(4, whole(0)));
  CHECK(values_at("9007199254740993") == Values{whole(9007199254740993)});
  CHECK(values_at("-9223372036854775808") == Values{whole(INT64_MIN)});
  CHECK(values_at("18446744073709551615") == Values{encode_number(std::uint64_t{UINT64_MAX})});
}

TEST_CASE("integers of any length sort exactly, also among doubles") {
  const std::string huge = "1" + std::string(400, '0');
  const std::vector<std::string> rising = {"0.5",
                                           "9223372036854775807",
                                           "9223372036854775808",
                                           "9223372036854775809",
                                           "18446744073709551615",
                                           "18446744073709551616",
                                           "18446744073709551617",
                                           "89490200001234567001",
                                           "89490200001234567002",
                                           "99999999999999999999",
                                           "1e20",
                                           "100000000000000000001",
                                           "1e23",
                                           "100000000000000000000000",
                                           "1.1e23",
                                           "1.7976931348623157e308",
                                           huge,
                                           huge + "0",
                                           "1e999"};
  Values all = {whole(0)};
  for (const std::string& text : rising) {
    all.push_back(values_at(text).at(0));
    all.insert(all.begin(), values_at("-" + text).at(0));
  }
  for (std::size_t i = 1; i < all.size(); ++i) {
    CAPTURE(i);
    REQUIRE(all[i - 1] < all[i]);
    CHECK(!all[i].starts_with(all[i - 1]));
    CHECK(rounded(all[i - 1]) <= rounded(all[i]));
    CHECK(rounded(all[i - 1]) < end_of_rounded(all[i]));
  }
  CHECK(values_at("[100000000000000000000,1e20]") == Values(2, encode_number(1e20)));
  CHECK(values_at("[1e-999,-1e-999,0.0e999]") == Values(3, whole(0)));
  CHECK(values_at("18446744073709551617").at(0) ==
        Bytes("\2\xc3\xf0\0\0\0\0\0\0\xff\xff\0\0\0\x14", 15) + "18446744073709551617");
}

TEST_CASE("the entries of 0.4 have the nearest double of a long integer") {
  CHECK(rounded(values_at("99999999999999999999").at(0)) == encode_number(1e20));
  CHECK(rounded(values_at("-9223372036854775809").at(0)) == whole(INT64_MIN));
  CHECK(rounded(whole(INT64_MAX)) == whole(INT64_MAX));
}

TEST_CASE("something odd in one field hides no other field") {
  const std::string deep = std::string(500'000, '[') + std::string(500'000, ']');
  const Values odd = {"NaN",
                      "Infinity",
                      "-Infinity",
                      "undefined",
                      "1e999",
                      "01",
                      "1.",
                      R"("\ud83d")",
                      R"("\ude00\u12\x41\\")",
                      "\"\xff\t\n\"",
                      std::string(999, '9'),
                      deep};
  for (const Bytes& each : odd) {
    CHECK(values_at(R"({"a":1,"odd":)" + each + R"(,"a":[7]})", "a") == Values{whole(7)});
  }
  CHECK(values_at(std::string(500'000, '[') + "7" + std::string(500'000, ']')) == Values{whole(7)});
  CHECK(values_at("[NaN,-Infinity]") == Values{encode_number(-HUGE_VAL)});
}

TEST_CASE("escapes stand for their characters") {
  CHECK(values_at(R"("\"\\\/\b\f\n\r\t")") == Values{encode_text("\"\\/\b\f\n\r\t")});
  CHECK(values_at(R"("\u0041\u00E4\u20ac\ud83d\ude00")") ==
        Values{encode_text("A\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80")});
  CHECK(values_at(R"("\ud83d\u0041")") == Values{encode_text("\xed\xa0\xbd"
                                                             "A")});
  CHECK(values_at(R"({"\u0061":1})", "a") == Values{whole(1)});
}

TEST_CASE("a path may have periods in its names, and positions in arrays") {
  CHECK(values_at(R"({"log.level":1,"log.levels":2,"log":3})", "log.level") == Values{whole(1)});
  CHECK(values_at(R"({"a.b":{"c":1},"a":{"b.c":2,"b":{"c":3}}})", "a.b.c") ==
        Values{whole(1), whole(2), whole(3)});
  CHECK(values_at(R"({"p":[7,8,9]})", "p.1") == Values{whole(8)});
  CHECK(values_at(R"({"p":[[1,2],[3,4]]})", "p.1.0") == Values{whole(3)});
  CHECK(values_at(R"({"l":[{"p":[1,2]},{"p":[3,4]}]})", "l.p.1") == Values{whole(2), whole(4)});
  CHECK(values_at(R"({"l":[{"s":1},{"s":2}]})", "l.1.s") == Values{whole(2)});
  CHECK(values_at(R"({"l":[{"1":5},{"1":6}]})", "l.1") == Values{whole(5), whole(6)});
  for (const char* path : {"p.3", "p.01", "p.-1"})
    CHECK(values_at(R"({"p":[7,8,9]})", path).empty());
}

TEST_CASE("a path leads through objects and arrays") {
  const BytesView json =
      R"({"a":{"b":"x\u0000\u00e4"},"l":[{"s":1},{"s":[2,[true]]},{"t":3},4,null],"d":1,"d":2})";
  CHECK(values_at(json, "a.b") == Values{encode_text(BytesView("x\0\xc3\xa4", 4))});
  const Values elements = {whole(1), whole(2), encode_truth(true)};
  CHECK(values_at(json, "l.s") == elements);
  CHECK(values_at(json, "l") == Values{whole(4)});
  CHECK(values_at(json, "d") == Values{whole(2)});
  for (const char* path : {".", "a", "b", "A.b", "a.b.c", "l.0"}) {
    CHECK(values_at(json, path).empty());
  }
  CHECK(values_at("\xef\xbb\xbf{\"z\":1}", "z") == Values{whole(1)});
}

TEST_CASE("a value that is not JSON has no fields, also after one that has some") {
  JsonFields fields;
  const Values wrong = {
      "",      "word",    "[1",      "[1] 2", "[1 2]",         "[1,]",          "[1}",
      "{1:2}", "{\"a\"}", "\"a\\\"", "01",    Bytes("1\0", 2), Bytes(9999, '[')};
  for (const Bytes& value : wrong) {
    REQUIRE(fields.parse("[1]"));
    CHECK(!fields.parse(value));
    Values out;
    fields.add_values(".", out);
    CHECK(out.empty());
  }
}

TEST_CASE("a put with too many terms is refused, and such a record gets one entry") {
  const auto check_size = [](std::vector<std::string> fields, const Bytes& value, bool fits) {
    const rig::SharedEpoch epoch = rig::with_index(rig::epoch_of(), std::move(fields));
    const Bucket& bucket = epoch->buckets()[0];
    TermReader reader;
    const auto checked = reader.check_value(value, bucket);
    REQUIRE(checked.has_value() == fits);
    if (!fits) CHECK(checked.error().code == ErrorCode::too_large);
    const Bytes stored = rig::version_of("key", 1, {value});
    const Index* const definitions[] = {bucket.indexes.data()};
    const Terms terms = reader.terms_of(*decode_record("key", stored), bucket, definitions).at(0);
    CHECK(terms.is_wide() == !fits);
    CHECK(terms.all.size() == (fits ? limits::index_terms : 1));
  };
  check_size({"."}, array_of(limits::index_terms), true);
  check_size({"."}, "[0," + array_of(limits::index_terms) + "]", true);
  check_size({"."}, array_of(limits::index_terms + 1), false);
  check_size({"a", "b"}, "{\"a\":" + array_of(64) + ",\"b\":" + array_of(64) + "}", true);
  check_size({"a", "b"}, "{\"a\":" + array_of(64) + ",\"b\":" + array_of(65) + "}", false);
}

TEST_CASE("stored progress and term lists come back, and each flipped bit is noticed") {
  const Progress progress{.id = 7,
                          .bucket = BucketId{3},
                          .name = "by",
                          .phase = Phase::building,
                          .next_key = "next",
                          .counts = {1, 2, -3, 4, 9, 10, {{{0, 11}, {}, {}, {0, 0, 0, 0, 12}}}},
                          .passed = {5, 6, 7, 8},
                          .is_outdated = true,
                          .examples = {{Flaw::unfit, "key", "sort"}}};
  const Terms terms{.all = {"", "term"},
                    .has_value = true,
                    .is_json = false,
                    .contents = {Content::text, Content::unfit},
                    .expires_ms = 9};
  const auto flipped = [](Bytes bytes, std::size_t bit) {
    char& byte = bytes[bit / 8 % bytes.size()];
    byte = static_cast<char>(byte ^ (1 << bit % 8));
    return bytes;
  };
  const Bytes stored = encode_progress(progress);
  CHECK(decode_progress(progress_key(7), stored) == progress);
  CHECK(decode_progress(progress_key(8), stored).phase == Phase::erasing);
  CHECK(decode_term_list(encode_term_list(terms, 5), 5).value() == terms);
  CHECK(!decode_term_list(encode_term_list(terms, 5), 6));
  for (std::size_t bit = 0; bit < 8 * stored.size(); ++bit) {
    REQUIRE(decode_progress(progress_key(7), flipped(stored, bit)) == Progress{.id = 7});
    REQUIRE(!decode_term_list(flipped(encode_term_list(terms, 5), bit), 5));
  }
  // Progress is not encrypted, and in this phase the next key holds a term.
  CHECK(!encode_progress({.phase = Phase::weeding, .next_key = "term"}).contains("term"));
}

}  // namespace coterie::index::terms_test
