#include "node/s3/formats/http.h"

#include <doctest/doctest.h>

namespace coterie::s3 {
namespace {

TEST_CASE("a header loses its control bytes, and keeps those above 127") {
  Bytes out;
  http::append_headers(out, {{"Name", "a\r\n\x7f\x80\xff"}});
  CHECK(out == "Name: a   \x80\xff\r\n");
}

}  // namespace
}  // namespace coterie::s3
