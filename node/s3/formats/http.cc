#include "node/s3/formats/http.h"

#include "node/s3/formats/xml.h"

namespace coterie::s3 {

std::string url_path(std::string_view path) {
  // Browsers resolve "." and "..", and proxies merge "//". Encoded slashes prevent both.
  const std::string whole = '/' + std::string(path);
  const bool has_dots = (whole + '/').contains("/./") || (whole + '/').contains("/../");
  const bool is_odd = has_dots || whole.contains("//");
  return '/' + percent_encoded(path, is_odd ? Slashes::encoded : Slashes::kept);
}

Failure failure_of(const http::BadInput& input) {
  using Kind = http::BadInput::Kind;
  switch (input.kind) {
    case Kind::unknown_encoding:
      return {Fault::not_implemented, input.message};
    case Kind::bad_url:
      return {Fault::invalid_uri};
    case Kind::head_too_large:
      return {Fault::head_too_large};
    case Kind::incomplete_body:
      return {Fault::incomplete_body};
    case Kind::too_slow:
      return {Fault::request_timeout};
    case Kind::malformed:
      break;
  }
  return {Fault::bad_request, input.message};
}

Response error_response(const Failure& failure, std::string_view request_id) {
  XmlWriter xml("Error", XmlWriter::Space::none);
  xml.add("Code", text_of(failure.fault).code).add("Message", message_of(failure));
  Pairs headers = {{"Content-Type", "application/xml"}};
  for (const auto& [name, value] : failure.details) {
    const bool is_header = name.starts_with("x-amz-") || name == "Retry-After";
    is_header ? (void)headers.emplace_back(name, value) : (void)xml.add(name, value);
  }
  return {.status = text_of(failure.fault).status,
          .headers = std::move(headers),
          .body = xml.add("RequestId", request_id).add("HostId", request_id).finish()};
}

Bytes last_words(const Failure& failure) {
  return http::last_words(error_response(failure, ""));
}

}  // namespace coterie::s3
