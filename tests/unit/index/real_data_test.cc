// Queries on values as programs really write them, and what such queries cost.

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/codec.h"
#include "node/index/field_types.h"
#include "tests/unit/index/shop.h"

namespace coterie::index::real_data_test {

using namespace rig;

Value word(const Bytes& text) {
  return {wire::TermType::word, text};
}

Index typed(FieldType type) {
  return {.name = "by", .fields = {"."}, .types = {type}, .has_exact_entries = true};
}

TEST_CASE("a query on the first field finds records whose second field has no value") {
  Shop store({"who", "sent"});
  store.put("dated", {R"({"who":"ann","sent":5})"});
  store.put("null", {R"({"who":"ann","sent":null})"});
  store.put("absent", {R"({"who":"ann"})"});
  store.put("nobody", {R"({"who":null,"sent":5})"});
  store.put("other", {R"({"sent":5})"});
  CHECK(store.count() == 3);
  CHECK(store.keys({.equal = {word("ann")}}).ends_with(" dated"));
  CHECK(store.count({.equal = {word("ann"), null_value()}}) == 2);
  CHECK(store.count({.equal = {word("ann"), word("null")}}) == 0);
  CHECK(store.keys({.equal = {word("ann")}, .to = word("9")}) == " dated");
  CHECK(store.keys({.equal = {null_value()}, .from = word("5")}) == " nobody");
  CHECK(store.refusal({.from = null_value()}).contains("not a bound"));
}

TEST_CASE("long integers are found exactly, also in an index whose entries round them") {
  for (const bool is_exact : {true, false}) {
    Shop store(Index{.name = "by", .fields = {"."}, .has_exact_entries = is_exact});
    for (const std::string sign : {"", "-"}) {
      const auto card = [&sign](int last) {
        return word(sign + "8949020000123456700" + std::to_string(last));
      };
      for (int last = 1; last <= 3; ++last)
        store.put(sign + std::to_string(last), {card(last).text});
      const Value low = card(sign.empty() ? 1 : 3);
      CHECK(store.keys({.equal = {card(2)}}) == " " + sign + "2");
      CHECK(store.ask({.equal = {card(2)}})->gets == (is_exact ? 1U : 3U));
      CHECK(store.count({.from = low, .to = card(2), .limit = 1}) == 1);
      CHECK(store.count({.from = low, .to = card(2), .limit = 1, .includes_to = true}) == 2);
    }
    if (is_exact) CHECK(store.keys({.limit = 1}) == " -3 -2 -1 1 2 3");
  }
}

TEST_CASE("fields of the same element give one entry for each element") {
  Shop store(Index{.name = "by",
                   .fields = {"items.sku", "who", "items.cents"},
                   .same_element = "items",
                   .has_exact_entries = true});
  Bytes order = R"({"who":"ann","items":[{"sku":"free"},{"cents":1},7)";
  for (int i = 0; i < 1000; ++i) {
    order += R"(,{"sku":"p)" + std::to_string(i) + R"(","cents":)" + std::to_string(i) + "}";
  }
  order += "]}";
  CHECK(TermReader().check_value(order, store.bucket()));
  store.put("k", {order});
  CHECK(store.copy.counts().entries == 1001);
  CHECK(store.count({.equal = {word("p69"), word("ann"), word("69")}}) == 1);
  CHECK(store.count({.equal = {word("p69"), word("ann"), word("70")}}) == 0);
  CHECK(store.count({.equal = {word("free"), word("ann"), null_value()}}) == 1);
  for (const bool descends : {false, true})
    CHECK(store.count({.limit = 1, .descends = descends}) == 1);
  const Shop crossed({"items.sku", "items.cents"});
  CHECK(
      TermReader().check_value(order, crossed.bucket()).error().message.contains("--same-element"));
}

TEST_CASE("the type number also reads texts") {
  Shop store(typed(FieldType::number));
  const std::vector<Bytes> rising = {R"("-3")",
                                     R"(".5")",
                                     R"(" 007 ")",
                                     "9.5",
                                     R"("+25")",
                                     R"("1e2")",
                                     R"("89490200001234567001")"};
  for (std::size_t i = 0; i < rising.size(); ++i) store.put(std::to_string(i), {rising[i]});
  for (const char* unfit : {R"("")", R"("1,5")", R"("nan")", R"("0x10")", R"("1e")", "true"})
    store.put(unfit, {unfit});
  CHECK(store.keys() == " 0 1 2 3 4 5 6");
  CHECK(store.keys({.from = text_value("07"), .to = number_value("100")}) == " 2 3 4");
  CHECK(store.copy.counts().of(0, Content::unfit) == 6);
  CHECK(store.refusal({.equal = {word("ten")}}).contains("no number"));
  CHECK(store.refusal({.prefix = word("1")}).contains("a prefix cannot match"));
}

TEST_CASE("the type time compares points in time") {
  const auto time = [](BytesView text) { return time_in(text).value().value; };
  for (const char* same :
       {"2027-01-01T00:00:00Z", "2027-01-01t00:00:00.000z", "2027-01-01 00:00",
        "2026-12-31T23:59:60Z", "2027-01-01T05:30:00+05:30", "2026-12-31 19:00:00,0-0500",
        "2027-01-01T01:00+01", "2027-01-01T01:00+01:00[Europe/Paris]"}) {
    CHECK(time(same) == time("2027-01-01"));
  }
  for (const char* wrong :
       {"", "2027", "2027-1-1", "2027-02-29", "2027-00-01", "2027-01-01T", "2027-01-01T24:00",
        "2027-01-01T10:00:00.", "2027-01-01T10:00+1", "2027-01-01T10:00Zx", "2027-01-01T10:00]",
        "20270-01-01", "1798761600"}) {
    CHECK(!time_in(wrong));
  }
  CHECK(time("1970-01-01T00:00:01.50Z") == encode_text("2000000000015"));
  Shop store(typed(FieldType::time));
  const std::vector<Bytes> rising = {"0000-01-01T00:00+23:59",    "1969-12-31T23:59:59.9Z",
                                     "2027-01-01T11:00:05+01:00", "2027-01-01T10:00:05.0000000001Z",
                                     "2027-01-01T10:00:05.250Z",  "2027-01-02",
                                     "9999-12-31T23:59-23:59"};
  for (std::size_t i = 0; i < rising.size(); ++i)
    store.put(std::to_string(i), {'"' + rising[i] + '"'});
  CHECK(store.keys() == " 0 1 2 3 4 5 6");
  const Value day = word("2027-01-01");
  CHECK(store.keys({.from = day, .to = day, .includes_to = true}) == " 2 3 4");
  CHECK(store.keys({.from = day, .to = word("2027-01-01T10:00:05Z"), .includes_to = true}) == " 2");
  CHECK(store.keys({.equal = {word("2027-01-02")}}) == " 5");
  CHECK(store.refusal({.from = word("2027")}).contains("no time"));
  CHECK(store.refusal({.from = word("2027-01-01T10:00:05 01:00")}).contains("%2B"));
}

TEST_CASE("the type nocase ignores case and forms, but not accents") {
  CHECK(without_case("Ann@Example.ORG[") == "ann@example.org[");
  CHECK(without_case("STRA\u1e9eE \ufb01 \uff21 \u2121") == "strasse fi a tel");
  CHECK(without_case("E\u0301 \u03a3\u03c2") == "\u00e9 \u03c3\u03c3");
  // The first letter is from Unicode 16, which folds it. Wrong bytes stay, too.
  CHECK(without_case("\ua7cb\xff"
                     "A") ==
        "\ua7cb\xff"
        "a");
  Bytes marks = "a";
  for (int i = 0; i < 100'000; ++i) marks += "\u0301\u0323";
  CHECK(without_case(marks).size() >= marks.size());
  Shop store(typed(FieldType::nocase));
  store.put("1", {R"("Eva\u0000X")"});
  store.put("2", {R"("E\u0301VA")"});
  store.put("3", {"7"});
  CHECK(store.keys({.equal = {word(Bytes("eVA\0x", 5))}}) == " 1");
  CHECK(store.keys({.equal = {word("\u00e9va")}}) == " 2");
  CHECK(store.keys({.prefix = word("E")}) == " 1");
  CHECK(store.keys({.equal = {word("7")}}) == " 3");
}

TEST_CASE("an index counts the values that it cannot use, and names some until they are mended") {
  Shop store({"price", "placed"});
  store.put("a", {"no JSON"});
  store.put("b", {R"({"Price":1})"});
  store.put("c", {R"({"price":{"cents":1}})"});
  store.put("d", {R"({"price":"9.5","placed":"2027-01-01"})"});
  store.put("e", {R"({"price":2})"});
  const Counts counts = store.copy.counts();
  CHECK(counts.values == 5);
  CHECK(counts.missing == 3);
  CHECK(counts.not_json == 1);
  CHECK(counts.of(0, Content::unfit) == 1);
  CHECK(counts.of(0, Content::number_text) == 1);
  CHECK(counts.of(1, Content::time_text) == 1);
  CHECK(counts.of(1, Content::null) == 1);
  const auto examples = [&store] { return store.copy.indexes().status().at(0).examples; };
  const std::vector<Example> all = {
      {Flaw::not_json, "a", ""}, {Flaw::no_field, "b", ""}, {Flaw::unfit, "c", ""}};
  CHECK((examples() == all));
  store.copy.lose_entries();
  store.copy.finish();
  store.copy.restart();
  CHECK(std::ranges::is_permutation(examples(), all));
  store.put("a", {});
  store.put("b", {R"({"price":1})"});
  CHECK((examples() == std::vector{all[2]}));
}

TEST_CASE("an index that cannot answer is not called ready") {
  Shop store({"a", "b"});
  Bytes numbers = "[0";
  for (int i = 1; i < 70; ++i) numbers += "," + std::to_string(i);
  const Bytes wide = R"({"a":)" + numbers + R"(],"b":)" + numbers + "]}";
  for (std::size_t i = 0; i <= limits::query_wide_records; ++i) {
    REQUIRE(store.copy.indexes().status().at(0).state == Status::State::ready);
    store.put(std::to_string(i), {wide});
  }
  CHECK(!store.ask());
  CHECK(store.copy.indexes().status().at(0).state == Status::State::overfull);
}

TEST_CASE("a range over long arrays reads each record once") {
  Shop store;
  for (int key = 0; key < 100; ++key) {
    Bytes numbers = "[" + std::to_string(key);
    for (int i = 1; i < 200; ++i) numbers += "," + std::to_string(i * 100 + key);
    store.put(std::to_string(key), {numbers + "]"});
  }
  const Found found = store.ask({.shape = wire::RangeShape::count}).value();
  CHECK(found.count == 100);
  CHECK(found.gets == 100);
  CHECK(found.rounds <= 6);
}

TEST_CASE("the entries of expired values cost no get, and follow a new expiry") {
  for (const std::size_t padding : {std::size_t{0}, limits::large_value_bytes}) {
    Shop store;
    const Bytes value = "1" + Bytes(padding, ' ');
    const auto put = [&](const std::vector<std::uint64_t>& expiries) {
      const Bytes key = key_for("k");
      const Bytes stored = version_of(key, ++store.writes, std::vector(expiries.size(), value));
      Record record = decode_record(key, stored).value();
      for (std::size_t i = 0; i < expiries.size(); ++i) record.siblings[i].expires_ms = expiries[i];
      store.copy.replace(key, encode_record(key, record));
    };
    const auto gets_at = [&store](std::uint64_t now_ms) {
      return store.ask({.now_ms = now_ms})->gets;
    };
    put({100});
    CHECK(gets_at(99) == 1);
    CHECK(gets_at(100) == 0);
    CHECK(gets_at(0) == 1);
    put({200, 100});
    CHECK(gets_at(199) == 1);
    CHECK(gets_at(200) == 0);
    put({100, 0});
    CHECK(gets_at(UINT64_MAX) == 1);
  }
}

/// Returns the progress as 0.4 has stored it for a ready index, with one entry.
Bytes progress_of_0_4(std::uint64_t id) {
  Bytes out("\1\1\0\0\0\2by\0\2\0", 11);
  ByteWriter writer(out);
  for (const unsigned count : {1U, 60U, 1U, 0U, 0U, 0U, 0U, 0U}) writer.u64(count);
  writer.u64(hash64(out, id));
  return out;
}

TEST_CASE("each flipped bit in the expiry of an entry is noticed") {
  const Bytes key = key_for("k");
  const Bytes entry = prefix_of(1, Section::entries) + encode_null() + tail_of(key);
  const Bytes value = entry_value_of(key, 100);
  REQUIRE(key_in_entry(entry, value, shop) == key);
  for (std::size_t bit = 0; bit < 8 * value.size(); ++bit) {
    Bytes flipped = value;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    REQUIRE(!key_in_entry(entry, flipped, shop));
  }
}

TEST_CASE("a sibling with null hides no record from the entries of 0.4") {
  Shop store(Index{.name = "by", .fields = {"a", "b"}});
  for (int b = 1; b <= 3; ++b) {
    store.put(std::to_string(b), {R"({"a":1,"b":)" + std::to_string(b) + "}"});
  }
  const Bytes key = key_for("3");
  store.truth.records[key] = version_of(key, 9, {R"({"a":1})", R"({"a":1,"b":3})"});
  CHECK(store.keys({.limit = 1}) == " 1 2 3");
}

TEST_CASE("an index of 0.4 gets its missing entries while it answers queries") {
  Shop store(Index{.name = "by", .fields = {"a", "b"}});
  const std::uint64_t id = store.bucket().indexes[0].id;
  store.put("listed", {R"({"a":1,"b":1})"});
  const Bytes key = key_for("missed");
  store.truth.records[key] = version_of(key, 9, {R"({"a":1,"c":NaN})"});
  store.copy.set(Space::records, key, store.truth.records[key]);
  store.copy.set(Space::meta, progress_key(id), progress_of_0_4(id));
  store.copy.restart();
  CHECK(store.copy.contents(Space::meta).at(progress_key(id))[0] == 2);
  store.copy.restart();
  const Question of_null{.equal = {word("1"), null_value()}};
  CHECK(store.keys() == " listed");
  CHECK(store.refusal(of_null, {}, ErrorCode::unavailable).contains("still being built"));
  store.copy.finish();
  CHECK(store.keys() == " missed listed");
  CHECK(store.keys(of_null) == " missed");
  CHECK(store.copy.counts().missing == 0);

  Bytes list("\1\1\4term", 7);
  ByteWriter(list).u64(hash64(list, 5));
  CHECK((decode_term_list(list, 5) == Terms{.all = {"term"}, .has_value = true}));
}

}  // namespace coterie::index::real_data_test
