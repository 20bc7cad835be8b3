#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "node/ports/http/message.h"
#include "node/ports/s3/formats/fault.h"
#include "node/ports/s3/formats/text.h"

namespace coterie::s3 {

using http::is_token;
using http::Request;
using http::Response;

/// Returns "/" and the encoded path, in a form that browsers and proxies leave as it is.
[[nodiscard]] std::string url_path(std::string_view path);

[[nodiscard]] Failure failure_of(const http::BadInput& input);
/// Returns the answer that tells a client of a failure.
[[nodiscard]] Response error_response(const Failure& failure, std::string_view request_id);
/// Returns a whole answer with which a connection ends before it has a request.
[[nodiscard]] Bytes last_words(const Failure& failure);

}  // namespace coterie::s3
