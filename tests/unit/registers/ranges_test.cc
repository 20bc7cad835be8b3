#include "node/registers/ranges.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/wire/batch.h"
#include "node/registers/calls.h"
#include "tests/unit/registers/stored.h"

namespace coterie::registers::ranges_test {
namespace {

using namespace std::chrono_literals;
using wire::RangeShape;
using Keys = std::vector<Bytes>;

Bytes key_of(std::uint64_t number) {
  return std::to_string(100'000 + number);
}

/// A register whose records have the sort keys key_of(0), key_of(1) and so on.
struct Series : Stored {
  /// The records for which `is_dead` returns true have expired afterwards.
  void write(std::size_t records, const auto& is_dead, BytesView value = "value") {
    Keys keys;
    for (std::size_t i = 0; i < records; ++i) keys.push_back(key_of(i));
    std::vector<RegisterEntry> entries;
    for (std::size_t i = 0; i < records; ++i) {
      entries.push_back({.sort_key = keys[i], .expires_ms = is_dead(i) ? 5U : 0U, .value = value});
      if (entries.back().expires_ms == 0) living.push_back(keys[i]);
    }
    round([&](Draft& draft) { draft.put(entries); });
    now += 5ms;
  }
  /// The reply is valid until the next call.
  wire::RangeReply call(BytesView function, const wire::RangeRead& range) {
    round([&](Draft& draft) {
      result = find_function(function)->run(draft, wire::encode(range)).value();
      REQUIRE(draft.check_change(0));
      pages_read = loaded;
    });
    return wire::decode_range_reply(result).value();
  }
  /// Reads a whole range as a client does. Sets `count` and `calls`.
  Keys read_all(wire::RangeRead range) {
    Keys keys;
    Bytes place;
    count = 0;
    for (calls = 1;; ++calls) {
      REQUIRE(calls < 1000);
      const auto reply = call("range", range);
      for (const auto& each : reply.records) keys.emplace_back(each.sort_key);
      count += reply.count;
      if (!reply.has_more) return keys;
      REQUIRE((!reply.next.empty() || !reply.records.empty()));
      place = !reply.next.empty() ? reply.next : range.descends ? keys.back() : keys.back() + '\0';
      (range.descends ? range.to : range.from) = place;
    }
  }

  Keys living;
  Bytes result;
  std::size_t pages_read = 0;
  std::size_t calls = 0;
  std::uint64_t count = 0;
};

bool none_is_dead(std::size_t /*number*/) {
  return false;
}

/// Returns a series whose 3,000 expired records need more than one call. Each has its own page.
Series mostly_expired() {
  Series series;
  series.page_bytes = 200;
  const auto is_dead = [](std::size_t i) { return i % 1501 != 0; };
  series.write(3003, is_dead, Bytes(100, 'v'));
  return series;
}

}  // namespace

TEST_CASE("ranges agree with a sorted list, in each direction and shape") {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Series series;
    series.write(700, [&](std::size_t /*number*/) { return random.chance(0.7); });
    const Bytes from = random.chance(0.3) ? Bytes() : key_of(random.below(500));
    const Bytes to = random.chance(0.3) ? Bytes() : key_of(200 + random.below(600));
    Keys inside;
    Keys outside;
    for (const Bytes& key : series.living) {
      (key >= from && (to.empty() || key < to) ? inside : outside).push_back(key);
    }
    const wire::RangeRead range{from, to, 17, seed % 2 == 0, static_cast<RangeShape>(seed % 3)};
    if (range.descends) std::ranges::reverse(inside);
    Series reader = series;
    const Keys keys = reader.read_all(range);
    CHECK(keys == (range.shape == RangeShape::count ? Keys() : inside));
    CHECK(reader.count == (range.shape == RangeShape::count ? inside.size() : 0));
    CHECK(series.call("remove_range", range).count == inside.size());
    CHECK(series.read_all({}) == outside);
  }
}

TEST_CASE("ranges include the record with the empty sort key") {
  Series series;
  series.round([](Draft& draft) {
    draft.put("", "value", 0);
    draft.put("a", "value", 0);
  });
  CHECK(series.read_all({.records = 1, .descends = true}) == Keys{"a", ""});
  CHECK(series.call("remove_range", {.from = "b", .to = "a"}).count == 0);
  CHECK(series.call("remove_range", {.to = "a"}).count == 1);
  CHECK(series.read_all({}) == Keys{"a"});
}

TEST_CASE("ranges read few pages for the newest records, a count or a removal") {
  Series series;
  series.page_bytes = limits::register_page_bytes;
  series.write(20'000, none_is_dead);
  const auto newest = series.call("range", {.records = 20, .descends = true});
  CHECK(newest.records.front().sort_key == key_of(19'999));
  CHECK(newest.records.back().sort_key == key_of(19'980));
  CHECK(series.pages_read <= 3);
  const Bytes from = key_of(10);
  CHECK(series.call("range", {.from = from, .shape = RangeShape::count}).count == 19'990);
  CHECK(series.pages_read <= 2);
  CHECK(series.call("remove_range", {.from = from}).count == 19'990);
  CHECK(series.pages_read <= 4);
  CHECK(series.contents().revision == 2);
  CHECK(series.call("remove_range", {.from = from}).count == 0);
  CHECK(series.contents().revision == 2);
  series.tidy();
  CHECK(records_in(series.contents()) == 10);
  CHECK(series.pages.empty());
}

TEST_CASE("ranges of keys are not limited by the size of a reply with values") {
  Series series;
  series.write(40, none_is_dead, Bytes(1U << 20, 'v'));
  const auto reply = series.call("range", {.shape = RangeShape::keys});
  CHECK(reply.records.size() > 30);
  CHECK(reply.records[0].record == wire::StepResult{.is_present = true, .revision = 1});
  CHECK(reply.next == key_of(reply.records.size()));
  CHECK(series.read_all({.descends = true, .shape = RangeShape::keys}).size() == 40);
}

TEST_CASE("ranges pass expired records in large but bounded steps") {
  const Series original = mostly_expired();
  for (const bool descends : {false, true}) {
    for (const RangeShape shape : {RangeShape::keys, RangeShape::count}) {
      Series series = original;
      const Keys keys = series.read_all({.records = 1, .descends = descends, .shape = shape});
      CHECK(keys.size() + series.count == 3);
      CHECK(series.calls >= 2);
      CHECK(series.calls <= 5);
      CHECK(records_in(series.contents()) == 3);
    }
  }
  Series series = original;
  const Bytes from = key_of(1502);
  const auto early = series.call("range", {.from = from, .shape = RangeShape::keys});
  CHECK((early.has_more && early.records.empty() && early.next > from));

  // An old client needs a record, and knows only the first format.
  series = original;
  CHECK(series.call("range", {.from = from}).records.at(0).sort_key == key_of(3002));
  CHECK(series.result[0] == 1);
  series = original;
  CHECK(series.call("range", {.records = 1}).has_more);
  CHECK(series.result[0] == 1);
  CHECK(series.pages_read < 2 * limits::register_range_expired_pages);
}

TEST_CASE("ranges lose their living records in one call, however many others have expired") {
  Series series = mostly_expired();
  auto reply = series.call("remove_range", {});
  CHECK(reply.has_more);
  for (int i = 0; i < 3 && reply.has_more; ++i) {
    CHECK(reply.count == 0);
    series.round([&](Draft& draft) {
      for (const Bytes& key : series.living) CHECK(draft.get(key));
    });
    reply = series.call("remove_range", {});
  }
  CHECK(reply.count == 3);
  series.tidy();
  CHECK(series.pages.empty());
}

TEST_CASE("ranges do not count the records that an expired record owns") {
  Series series;
  series.write(600, [](std::size_t i) { return i < 400; });
  series.now -= 5ms;
  series.round([](Draft& draft) { draft.put("1004", "head", 5, "1005"); });
  series.now += 5ms;
  CHECK(series.call("range", {.shape = RangeShape::count}).count == 100);
}

TEST_CASE("ranges ask for the missing pages with expired records together") {
  Series series;
  series.page_bytes = limits::register_page_bytes;
  series.write(2000, [](std::size_t /*number*/) { return true; });
  REQUIRE(series.contents().height == 1);
  series.pages.erase(series.contents().links.rbegin()[0].page.number);
  series.pages.erase(series.contents().links.rbegin()[1].page.number);
  series.round([](Draft& draft) {
    CHECK(run_remove_range(draft, wire::encode(wire::RangeRead{})));
    CHECK(draft.pages().missing().size() == 2);
  });
}

TEST_CASE("ranges can be removed without room, and although pages are lost") {
  Series series;
  series.write(500, [](std::size_t i) { return i == 250; });
  series.now -= 5ms;
  series.round([](Draft& draft) {
    CHECK(run_remove_range(draft, wire::encode(wire::RangeRead{.from = "100002", .to = "1002"})));
    CHECK_FALSE(draft.pages().has_grown());
  });
  series.now += 5ms;
  for (const auto& [number, page] : series.pages) series.lost.insert(number);
  CHECK(series.call("remove_range", {}).count == 302);
  CHECK(records_in(series.contents()) == 0);
}

TEST_CASE("ranges leave no half of an expiry behind when they meet a lost page") {
  Series series;
  series.page_bytes = limits::register_page_bytes;
  series.write(2000, none_is_dead);
  series.round([](Draft& draft) {
    draft.put("0a", "head", 10, "1019");
    draft.put("0b", "value", 10);
  });
  series.now += 5ms;
  series.lost.insert(series.contents().links.back().page.number);
  CHECK(series.call("remove_range", {.from = "0b", .to = "0c"}).count == 1);
  CHECK(records_in(series.contents()) == 2001);
}

TEST_CASE("ranges with an open end are removed although the page at that end is lost") {
  for (const bool is_first : {false, true}) {
    Series series;
    series.write(500, none_is_dead);
    Register page = series.contents();
    std::uint64_t leaf = 0;
    while (page.height > 0) {
      leaf = (is_first ? page.links.front() : page.links.back()).page.number;
      page = decode_register(page_key("key", leaf), series.pages.at(leaf)).value();
    }
    series.lost.insert(leaf);
    const Bytes middle = key_of(250);
    wire::RangeRead range;
    (is_first ? range.to : range.from) = middle;
    CHECK(series.call("remove_range", range).count == 250);
    const auto half = series.living.begin() + (is_first ? 250 : 0);
    CHECK(series.read_all({}) == Keys(half, half + 250));
  }
}

TEST_CASE("ranges are removed once, and not while the register is locked") {
  const auto run = [](Draft& draft) {
    Calls calls("key", 1);
    calls.add({.function = find_function(wire::remove_range_function),
               .arguments = wire::encode(wire::RangeRead{}),
               .id = {.high = 1, .low = 1}});
    calls.begin_round();
    (void)calls.run(draft);
    const auto answers = calls.end_round();
    return answers.empty() ? 0 : wire::decode_range_reply(*answers[0].result)->count;
  };
  Series series;
  series.write(50, none_is_dead);
  series.round([&](Draft& draft) {
    draft.change_marks().lock = {.home = "home", .revision = 2};
    CHECK(run(draft) == 0);
    CHECK(draft.size() == 50);
    draft.change_marks().lock.reset();
    CHECK(run(draft) == 50);
    draft.put("later", "value", 0);
  });
  series.round([&](Draft& draft) { CHECK(run(draft) == 50); });
  CHECK(series.read_all({}) == Keys{"later"});
}

TEST_CASE("ranges without options keep their bytes, and unknown options are refused") {
  CHECK(wire::encode(wire::RangeRead{"a", "b", 3}) == "\1\1a\1b\3");
  CHECK(wire::encode(wire::RangeReply{.has_more = true}) == Bytes("\1\1\0", 3));
  const Bytes good = wire::encode(wire::RangeRead{"a", "b", 3, true, RangeShape::count});
  CHECK(good == "\2\1a\1b\3\1\2");
  for (std::size_t i = 0; i < good.size(); ++i) CHECK_FALSE(wire::decode_range(good.substr(0, i)));
  for (const char* newer : {"\3\1a\1b\3\1\2", "\2\1a\1b\3\2\2", "\2\1a\1b\3\1\3"}) {
    CHECK(wire::decode_range(newer).error().code == ErrorCode::unsupported_version);
  }
  const Bytes reply = wire::encode(wire::RangeReply{.has_more = true, .count = 7, .next = "n"});
  CHECK(reply == Bytes("\2\1\0\7\1n", 6));
  for (std::size_t i = 0; i < reply.size(); ++i) {
    CHECK_FALSE(wire::decode_range_reply(reply.substr(0, i)));
  }
}

}  // namespace coterie::registers::ranges_test
