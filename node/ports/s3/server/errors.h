#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/server/target.h"

/// The parts of an error that SDKs and people read, besides its code.
namespace coterie::s3 {

/// Adds the elements that Amazon's errors have.
void add_details(Failure& failure, const Request& request, const Target& target,
                 std::uint64_t now_ms);
/// Returns the message for a wrong signature in the request's headers or URL. It tries whether the
/// signature is right for the host that the client has used before a proxy.
[[nodiscard]] std::string explain_mismatch(Request request, std::string_view host_bucket,
                                           BytesView secret, std::uint64_t now_ms);

}  // namespace coterie::s3
