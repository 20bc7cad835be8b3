#include "node/index/field_lists.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "storage/merging/elements.h"
#include "tests/unit/index/shop.h"

namespace coterie::index::field_lists_test {

using namespace rig;

Bytes field_of(BytesView name, BytesView text) {
  return merging::encode_element({merging::Scope::map, name}, merging::ElementKind::text, text);
}

/// A merging bucket whose records are named by the time at which they were opened.
struct Tickets : Shop {
  Tickets(int count, bool are_maps, const std::function<bool(int)>& is_open)
      : Shop({.name = "by",
              .fields = {"status", "opened"},
              .types = {FieldType::any, FieldType::number},
              .has_exact_entries = true},
             Resolver::merge) {
    for (int at = 1; at <= count; ++at) {
      const std::string time = std::to_string(at);
      const std::string status = is_open(at) ? "open" : "closed";
      Bytes json = R"({"status":")";
      json.append(status).append(R"(","opened":)").append(time).append("}");
      const Bytes text = merging::encode_element({}, merging::ElementKind::text, json);
      put(time, are_maps ? std::vector{field_of("status", status), field_of("opened", time)}
                         : std::vector{text});
    }
  }

  /// Returns the first page, whose rows must begin with this key.
  Found page(const Question& question, const std::string& first) {
    Found out;
    REQUIRE(asker.next_page(bucket(), question, from_copy(copy), out));
    CHECK(out.rows.substr(0, out.rows.find(':')) == ' ' + first);
    return out;
  }
};

const Question newest{.equal = {text_value("open")}, .limit = 20, .descends = true};

TEST_CASE("the newest of more records than a query can sort cost one get each") {
  const int count = limits::query_sorted_records + 1100;
  Tickets maps(count, true, [](int) { return true; });
  const Found page = maps.page(newest, std::to_string(count));
  CHECK(page.gets == 20);
  CHECK(page.rounds == 2);
  // Without a status, one round finds the group. The next one wants twice as many entries.
  CHECK(maps.page({.limit = 20, .descends = true}, std::to_string(count)).gets == 40);
  CHECK(maps.page({.equal = {text_value("open")}, .limit = 20}, "1").gets == 20);
  CHECK(maps.page({.equal = {text_value("open"), number_value("7")}}, "7").gets == 1);
}

TEST_CASE("texts of other groups cost nothing") {
  Tickets texts(3000, false, [](int at) { return at <= 500; });
  CHECK(texts.page(newest, "500").gets == 20);
  const Found late = texts
                         .ask({.equal = {text_value("open")},
                               .from = number_value("491"),
                               .shape = wire::RangeShape::count})
                         .value();
  CHECK(late.count == 10);
  CHECK(late.gets == 10);
}

TEST_CASE("a query sorts a group itself if maps of other groups are in its way") {
  Tickets maps(3000, true, [](int at) { return at <= 100; });
  CHECK(maps.page(newest, "100").gets < 500);
}

TEST_CASE("a count turns to the first list if maps of other groups are in its way") {
  Tickets maps(3000, true, [](int at) { return at % 3 == 0; });
  Question late{
      .equal = {text_value("open")}, .from = number_value("301"), .shape = wire::RangeShape::count};
  CHECK(maps.count(late) == 900);
  CHECK(maps.ask(late).value().gets < 1500);
  late.rounds = 3;
  CHECK(maps.count(late) == 900);
}

TEST_CASE("a small group is sorted if other groups have too many values with the same start") {
  Tickets maps(200, true, [](int) { return true; });
  maps.copy.learn(with_index(without_index(maps.copy.epoch()), {"status", "url"}));
  maps.copy.finish();
  const Bytes start(listed_value_bytes, 'u');
  for (std::size_t at = 0; at < limits::query_sorted_records + 1100; ++at) {
    const std::string name = std::to_string(at);
    maps.put(name,
             {field_of("status", at < 200 ? "open" : "other"), field_of("url", start + name)});
  }
  CHECK(maps.page(newest, "99").gets == 200);
  const Question other{.equal = {text_value("other")}};
  CHECK(maps.refusal(other, {}, ErrorCode::too_large).contains("Index shorter values"));
  CHECK(maps.page({.equal = {text_value("other"), text_value(start + "777")}}, "777").count == 1);
  for (int at = 0; at < 300; ++at) {
    const std::string name = "a" + std::to_string(at);
    maps.put(name, {field_of("status", "other"), field_of("url", name)});
  }
  // The first pages count the short values, and a later one meets the long ones.
  CHECK(maps.count({.equal = other.equal,
                    .from = text_value("a"),
                    .shape = wire::RangeShape::count,
                    .rounds = 1}) == limits::query_sorted_records + 1200);
}

TEST_CASE("a text with two long arrays is accepted, and has one entry for each element") {
  Tickets tickets(200, false, [](int) { return true; });
  Bytes numbers = "1000";
  for (int at = 1001; at < 1100; ++at) numbers.append(",").append(std::to_string(at));
  const Bytes json = R"({"status":["open",)" + numbers + R"(],"opened":[)" + numbers + "]}";
  CHECK(tickets.copy.indexes().check_value(key_for("long"), json));
  tickets.put("long", {merging::encode_element({}, merging::ElementKind::text, json)});
  CHECK(tickets.copy.counts().entries == 400 + 101 + 100);
  CHECK(tickets.page(newest, "long").count == 20);
  for (int at = 1100; at < 5200; ++at) numbers.append(",").append(std::to_string(at));
  const Bytes wide = R"({"status":"open","opened":[)" + numbers + "]}";
  CHECK(!tickets.copy.indexes().check_value(key_for("wide"), wide));
}

TEST_CASE("a group that only seems too large is sorted before the query is refused") {
  const std::size_t too_many = limits::query_sorted_records + 1;
  ListChoice lists(2);
  REQUIRE(lists.enter(encode_text("open"), too_many));
  CHECK(!lists.give_up(limits::query_sorted_records));
  CHECK(lists.give_up(too_many));
  CHECK(!lists.enter(encode_text("open"), too_many));
  REQUIRE(lists.enter(encode_text("open"), SIZE_MAX));
  CHECK(!lists.give_up(too_many));
}

TEST_CASE("first fields that just fill an entry are counted once") {
  for (std::size_t less = 2; less <= 4; ++less) {
    Tickets maps(0, true, {});
    const Bytes status(limits::index_entry_term_bytes - less, 's');
    for (int at = 0; at < 1100; ++at) {
      maps.put(std::to_string(at), {field_of("status", status), field_of("opened", "1")});
    }
    CHECK(maps.count({.equal = {text_value(status), number_value("1")},
                      .shape = wire::RangeShape::count,
                      .rounds = 1}) == 1100);
  }
}

TEST_CASE("a map is found whose later field only a copy without the first one has removed") {
  Tickets tickets(200, true, [](int) { return true; });
  const Bytes key = key_for("late");
  const Bytes first = version_of(key, 1, {field_of("opened", "900")});
  const Bytes opening = version_of(key, 2, {field_of("status", "open")});
  const Bytes removal = version_of(key, 3, {}, context_in(first));
  tickets.copy.replace(key, merged(key, first, opening, Resolver::merge));
  tickets.truth.records[key] = merged(key, tickets.copy.record_at(key), removal, Resolver::merge);
  CHECK(tickets.page({.equal = {text_value("open")}, .limit = 2}, "late").gets < 20);
}

TEST_CASE("a term is split into its values") {
  const std::string huge = "123456789012345678901234567890";
  const std::vector<Bytes> values = {encode_null(),          encode_truth(false),
                                     encode_number(0.0),     *encode_decimal(huge),
                                     encode_text({"\0", 1}), *encode_decimal('-' + huge),
                                     encode_text("")};
  for (const Bytes& one : values) {
    CHECK(bytes_of_values(BytesView(one).substr(0, one.size() - 1), 1) == 0);
    for (const Bytes& other : values) {
      CHECK(bytes_of_values(one + other, 1) == one.size());
      CHECK(bytes_of_values(one + other, 2) == one.size() + other.size());
      CHECK(bytes_of_values(one + other, 3) == 0);
    }
  }
}

}  // namespace coterie::index::field_lists_test
