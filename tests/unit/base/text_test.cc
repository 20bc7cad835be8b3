#include "base/text/text.h"

#include <doctest/doctest.h>

#include <ostream>

namespace coterie {
namespace {

TEST_CASE("only ASCII letters change their case") {
  CHECK(lower_case("@AZ[`az{\xC4") == "@az[`az{\xC4");
  CHECK(upper_case("@AZ[`az{\xE4") == "@AZ[`AZ{\xE4");
}

TEST_CASE("trimming and splitting remove only the given blanks") {
  using Views = std::vector<std::string_view>;
  CHECK(trimmed(" \ta b\r ") == "a b\r");
  CHECK(trimmed(" a\r ", " \r") == "a");
  CHECK(trimmed(" \t").empty());
  CHECK(pieces_of(",a b, ,\nc ,", ',') == Views{"a b", "\nc"});
  CHECK(pieces_of("a\n,\n", ',', "\n") == Views{"a"});
  CHECK(cut_at("a=b=c", '=').second == "b=c");
  CHECK(cut_at("a", '=').first == "a");
}

TEST_CASE("a whole number is all of its text and fits its type") {
  CHECK(whole_number("018446744073709551615") == UINT64_MAX);
  CHECK(whole_number("fF", 16) == 255U);
  CHECK(whole_number<int>("-1") == -1);
  CHECK_FALSE(whole_number<std::uint32_t>("4294967296"));
  for (const char* text : {"", "-1", "+1", " 1", "1 ", "1.0", "0x1", "18446744073709551616"}) {
    CHECK_FALSE(whole_number(text));
  }
}

TEST_CASE("bytes as hexadecimal digits and as percent codes") {
  CHECK(hex_of("\x01\xAF") == "01af");
  CHECK(bytes_of_hex("01aF") == "\x01\xAF");
  for (const char* text : {"1", "1g", "-1"}) CHECK_FALSE(bytes_of_hex(text));
  CHECK(percent_encoded("aZ0-._~/ \xAF") == "aZ0-._~%2F%20%AF");
  CHECK(percent_encoded("/+", Slashes::kept) == "/%2B");
  CHECK(percent_decoded("a%2f+%2541") == "a/+%41");
  for (const char* text : {"%", "%1", "%1g"}) CHECK_FALSE(percent_decoded(text));
}

}  // namespace
}  // namespace coterie
