#pragma once

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/xml.h"

namespace coterie::s3 {

/// Checks a CORSConfiguration before it is stored.
[[nodiscard]] Outcome<void> check_cors(const Element& rules);
/// Returns the headers with which the first fitting rule allows a request, or none.
[[nodiscard]] Pairs cors_headers(const Element& rules, const Request& request);

}  // namespace coterie::s3
