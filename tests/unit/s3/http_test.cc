#include "node/ports/s3/formats/http.h"

#include <doctest/doctest.h>

#include <string>

#include "base/text/base64.h"
#include "node/ports/s3/formats/form.h"
#include "node/ports/s3/formats/signature.h"

namespace coterie::s3 {
namespace {

TEST_CASE("a header loses its control bytes, and keeps those above 127") {
  Bytes out;
  http::append_headers(out, {{"Name", "a\r\n\x7f\x80\xff"}});
  CHECK(out == "Name: a   \x80\xff\r\n");
}

TEST_CASE("a rate limit is SlowDown, with the time to wait in whole seconds") {
  for (const auto& [ms, seconds] : {std::pair(0U, "1"), {1000U, "1"}, {1001U, "2"}}) {
    const Error error{
        .code = ErrorCode::overloaded, .retry_after_ms = ms, .reason = ErrorReason::rate_limited};
    const Response response = error_response(failure_of(error), "id");
    CHECK(response.status == 503);
    CHECK(response.body.contains("<Code>SlowDown</Code>"));
    Bytes head;
    http::append_headers(head, response.headers);
    CHECK(head.contains("Retry-After: " + Bytes(seconds) + "\r\n"));
  }
}

TEST_CASE("a date may have any offset and any fraction") {
  constexpr std::uint64_t noon_ms = 1'893'499'200'000;
  for (const char* text :
       {"2030-01-01T12:00:00Z", "2030-01-01t12:00:00z", "2030-01-01 12:00:00-00:00",
        "2030-01-01T14:00:00+02:00", "2030-01-01T08:30:00.000-03:30", "2030-01-02T01:45:00+1345",
        "2029-12-31T23:00:00-13", "20300101T120000Z", "Tue, 01 Jan 2030 12:00:00 GMT",
        "Tue, 1 Jan 2030 13:00:00 +0100"}) {
    CHECK_MESSAGE(parse_date(text) == noon_ms, std::string(text));
  }
  CHECK(parse_date("2030-01-01T13:00:00.5+01:00") == noon_ms + 500);
  CHECK(parse_date("2030-01-01T12:00:00.012999999999999999999999Z") == noon_ms + 12);
  CHECK(parse_date("1969-12-31T19:00:01-05:00") == 1000);
  CHECK(exact_iso_date(noon_ms + 12) == "2030-01-01T12:00:00.012Z");
  CHECK(iso_date(noon_ms + 12) == "2030-01-01T12:00:00.000Z");
  for (const std::string zone :
       {"", "+", "+2", "+24:00", "+02:60", "+02:", "+02:0", "+-2:00", "+02:00Z", "+020", "CET"}) {
    CHECK_MESSAGE(!parse_date("2030-01-01T12:00:00" + zone), zone);
  }
  CHECK(!parse_date("1970-01-01T00:00:00+00:01"));
  CHECK(!parse_date("9999-12-31T23:59:59-00:01"));
}

TEST_CASE("a POST policy is refused if its date is malformed") {
  constexpr std::uint64_t before_noon_ms = 1'893'499'199'000;
  const auto policy_with = [](const std::string& date) {
    const std::string policy =
        R"({"conditions": [{"bucket": "b"}], "expiration": ")" + date + R"("})";
    BodyTerms terms;
    return check_policy({{"policy", to_base64(policy)}}, "b", before_noon_ms, terms);
  };
  for (const char* date : {"2030-01-01T12:00:00Z", "2030-01-01T14:00:00.123456+02:00",
                           "20300101T120000Z", "Tue, 01 Jan 2030 12:00:00 GMT"}) {
    CHECK_MESSAGE(policy_with(date).has_value(), std::string(date));
  }
  for (const char* date : {"2030-01-01 12:00:00.123456+00:00", "2030-01-01t12:00:00Z",
                           "2030-01-01T12:00:00z", "20300101 120000Z", "2030-01-01", ""}) {
    const auto checked = policy_with(date);
    CHECK_MESSAGE((!checked && checked.error().fault == Fault::invalid_policy), std::string(date));
    CHECK_MESSAGE(!parse_strict_date(date), std::string(date));
  }
}

TEST_CASE("the date of a signature may have any form of RFC 3339") {
  constexpr std::uint64_t noon_ms = 1'893'499'200'000;
  for (const char* date : {"2030-01-01 12:00:00+00:00", "2030-01-01t12:00:00z"}) {
    const Request request{
        .method = "GET",
        .raw_path = "/",
        .headers = {{"authorization", "AWS key:signature"}, {"x-amz-date", date}}};
    CHECK_MESSAGE(claim_of(request, "", noon_ms).has_value(), std::string(date));
  }
}

}  // namespace
}  // namespace coterie::s3
