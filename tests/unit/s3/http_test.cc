#include "node/s3/formats/http.h"

#include <doctest/doctest.h>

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

}  // namespace
}  // namespace coterie::s3
