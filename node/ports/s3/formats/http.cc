#include "node/ports/s3/formats/http.h"

#include "node/ports/s3/formats/xml.h"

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

namespace {

/// Replaces the characters that XML 1.0 forbids even as references. Errors quote a client's text.
std::string readable(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (static_cast<unsigned char>(c) < ' ' && c != '\t' && c != '\n' && c != '\r') c = '?';
  }
  for (const char* other : {"\xef\xbf\xbe", "\xef\xbf\xbf"}) {
    for (std::size_t at = 0; (at = out.find(other, at)) != std::string::npos;)
      out.replace(at, 3, "?");
  }
  return out;
}

}  // namespace

Response error_response(const Failure& failure, std::string_view request_id) {
  XmlWriter xml("Error", XmlWriter::Space::none);
  xml.add("Code", text_of(failure.fault).code).add("Message", readable(message_of(failure)));
  Pairs headers = {{"Content-Type", "application/xml"}};
  for (const auto& [name, value] : failure.details) {
    const bool is_header = name.starts_with("x-amz-") || name == "Retry-After";
    is_header ? (void)headers.emplace_back(name, value) : (void)xml.add(name, readable(value));
  }
  return {.status = text_of(failure.fault).status,
          .headers = std::move(headers),
          .body = xml.add("RequestId", request_id).add("HostId", request_id).finish()};
}

Bytes last_words(const Failure& failure) {
  return http::last_words(error_response(failure, ""));
}

}  // namespace coterie::s3
