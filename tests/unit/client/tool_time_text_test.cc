#include <doctest/doctest.h>

#include <chrono>

#include "tools/cli/time_text.h"

using namespace coterie;
using namespace coterie::tool;
using namespace std::chrono_literals;

TEST_CASE("a time is a number and its unit, or a number of what the caller counts") {
  CHECK(parse_time("500ms", 1ms) == 500ms);
  CHECK(parse_time("5s", 1ms) == 5s);
  CHECK(parse_time("10m", 1ms) == 10min);
  CHECK(parse_time("1.5h", 1s) == 90min);
  CHECK(parse_time("7d", 1s) == 7 * 24h);
  CHECK(parse_time("0.2", 1s) == 200ms);
  CHECK(parse_time("3600", 1ms) == 3600ms);
  CHECK(parse_time("3600", 1s) == 3600s);
  CHECK(parse_time("0", 1s) == 0s);
  CHECK(parse_time("36525d", 1s) == 36525 * 24h);
}

TEST_CASE("what is no time says so briefly") {
  for (const char* wrong :
       {"", "s", "5 s", "5S", "5w", "-5", "-5s", "+5s", "0x5", "1e3", "inf", "nan", "1.5.2s",
        "1h30m", "0.1ms", "36526d", "9223372036854775807d", "99999999999999999999"}) {
    CAPTURE(wrong);
    const auto parsed = parse_time(wrong, 1ms);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().code == ErrorCode::invalid_argument);
    CHECK(parsed.error().message.size() < 100);
  }
}

TEST_CASE("a time is shown in the largest unit that fits") {
  CHECK(time_text(0ms) == "0ms");
  CHECK(time_text(1500ms) == "1500ms");
  CHECK(time_text(90s) == "90s");
  CHECK(time_text(60s) == "1m");
  CHECK(time_text(48h) == "2d");
}

TEST_CASE("a number without its unit is told apart; 0 needs none") {
  for (const char* bare : {"3", "0.5", "5000"}) CHECK(is_bare_number(bare));
  for (const char* clear : {"3s", "0", "0.0", ""}) CHECK_FALSE(is_bare_number(clear));
}
