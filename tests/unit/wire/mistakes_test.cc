#include <doctest/doctest.h>

#include <chrono>
#include <string>

#include "base/wire/empty_ranges.h"
#include "base/wire/expiry.h"
#include "base/wire/messages_indexes.h"

using namespace coterie;

namespace {

constexpr wire::FieldSample only_texts{.has_texts = true};
constexpr wire::FieldSample only_numbers{.has_others = true};

std::string why_not_equal(wire::TermType type, BytesView text, wire::FieldSample sample) {
  wire::Find find;
  find.equal.push_back({type, text});
  return wire::why_no_match(find, [sample](std::size_t) { return sample; });
}

std::string why_not_in(BytesView from, BytesView to, wire::FieldSample sample = {},
                       bool includes_to = false) {
  wire::Find find;
  find.from = wire::QueryValue{wire::TermType::word, from};
  find.to = wire::QueryValue{wire::TermType::word, to};
  find.includes_to = includes_to;
  return wire::why_no_match(find, [sample](std::size_t) { return sample; });
}

}  // namespace

TEST_CASE("a range of sort keys that cannot match has a cause") {
  CHECK(wire::why_no_sort_keys("b", "a", "").contains("swap"));
  CHECK(wire::why_no_sort_keys("9", "5", "").contains("swap"));
  CHECK(wire::why_no_sort_keys("5", "20", "").contains("leading zeros"));
  CHECK(wire::why_no_sort_keys("a", "a", "").contains("equal"));
  CHECK(wire::why_no_sort_keys("b", "", "a").contains("prefix"));
  CHECK(wire::why_no_sort_keys("", "a", "a").contains("prefix"));
  CHECK(wire::why_no_sort_keys("", "", "").empty());
  CHECK(wire::why_no_sort_keys("b", "", "").empty());
  CHECK(wire::why_no_sort_keys("ab", "b", "a").empty());
}

TEST_CASE("a value of a type that the field lacks has a cause") {
  using enum wire::TermType;
  CHECK(why_not_equal(text, "5", only_numbers).contains("pass a number"));
  CHECK(why_not_equal(number, "5", only_texts).contains("pass a text"));
  for (const char* spelling : {"1,000", "05", ".5", "5.", "+5", "", "2027-01-31"}) {
    CHECK(why_not_equal(word, spelling, only_numbers).contains("as in JSON"));
    CHECK(why_not_equal(word, spelling, only_texts).empty());
  }
  for (const char* spelling : {"0", "-0.5", "1e3", "true"}) {
    CHECK(why_not_equal(word, spelling, only_numbers).empty());
  }
  CHECK(why_not_equal(null, "", only_numbers).empty());
  CHECK(why_not_equal(text, "5", {}).empty());
  CHECK(why_not_equal(text, "5", {.has_texts = true, .has_others = true}).empty());
}

TEST_CASE("the bounds of a query are blamed only if no type of field orders them") {
  CHECK(why_not_in("20", "5").contains("swap"));
  CHECK(why_not_in("2027-02-01", "2027-01-31T10:00:00Z").contains("swap"));
  CHECK(why_not_in("5", "20", only_texts).contains("type number"));
  CHECK(why_not_in("5", "5").contains("through"));
  CHECK(why_not_in("5", "5", {}, true).empty());
  CHECK(why_not_in("5", "20").empty());
  CHECK(why_not_in("20", "5", only_texts).empty());
  CHECK(why_not_in("ann", "Bob").empty());
  CHECK(why_not_in("2027-01-01T10:00:00Z", "2027-01-01T10:00:00.5Z").empty());
  CHECK(why_not_in("2027-01-01T08:00", "2027-01-01 09:00").empty());
  CHECK(why_not_in("2027-01-01T09:00", "2027-01-01T08:00").contains("swap"));
  CHECK(why_not_in("2027-01-31T10:00:00+05:00", "2027-01-31T08:00:00Z").empty());
  CHECK(why_not_in("2027-01-31T10:00:00Z", "2027-01-31", {}, true).empty());
}

TEST_CASE("an expiry in seconds is refused, and other wrong units get a warning") {
  constexpr std::uint64_t seconds = 1'801'436'400;
  CHECK(wire::check_expiry_unit(seconds).error().message.contains("seconds, but"));
  CHECK(wire::check_expiry_unit(3600));  // programs use such times to expire a value at once
  CHECK(wire::expiry_warning(3600).contains("duration"));
  CHECK(wire::expiry_warning(60).contains("duration"));
  CHECK(wire::expiry_warning(seconds * 1'000'000).ends_with(" 1000"));
  CHECK(wire::expiry_warning(seconds * 1'000'000'000).ends_with(" 1000000"));
  for (const std::uint64_t fine : {std::uint64_t{1}, seconds * 1000, std::uint64_t{INT64_MAX}}) {
    CHECK(wire::check_expiry_unit(fine));
    CHECK(wire::expiry_warning(fine).empty());
  }
}

TEST_CASE("a time to live that is a time since 1970 gets a warning") {
  const std::chrono::milliseconds now(1'801'436'400'000);
  CHECK_FALSE(wire::time_to_live_warning(now + std::chrono::hours(1), WallTime(now)).empty());
  CHECK(wire::time_to_live_warning(std::chrono::years(50), WallTime(now)).empty());
  CHECK(wire::time_to_live_warning(std::chrono::years(100), WallTime(now)).empty());
}
