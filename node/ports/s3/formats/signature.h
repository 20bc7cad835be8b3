#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/ports/s3/formats/fault.h"
#include "node/ports/s3/formats/http.h"

namespace coterie::s3 {

/// Checks the signatures of the chunks of a body. Each one covers the signature before it.
struct ChunkSigner {
  Bytes key;
  std::string time_and_scope;
  std::string last;

  /// `kind` is "PAYLOAD" or "TRAILER". `digest` is the SHA-256 of the chunk or the trailers.
  [[nodiscard]] bool accepts(std::string_view kind, BytesView digest, std::string_view signature);
};

/// What a request says about its sender. Checking it takes the secret of the access key.
struct Claim {
  std::string access_key = {};
  std::string signature = {};
  /// The signature must fit one of these texts. Clients differ in how they encode a path.
  std::vector<std::string> texts = {};
  /// For version 4: "date/region/service/aws4_request". Empty for version 2.
  std::string scope = {};
  std::string time = {};

  /// Returns nullopt if the signature is wrong.
  [[nodiscard]] std::optional<ChunkSigner> verify(BytesView secret) const;
};

/// Reads the signature in a request's headers or URL, and checks its time. Returns nullopt for a
/// request without one. `host_bucket` is the bucket that the header Host names, if any.
[[nodiscard]] Outcome<std::optional<Claim>> claim_of(const Request& request,
                                                     std::string_view host_bucket,
                                                     std::uint64_t now_ms);
/// Reads the signature of a form's policy. The names of the `fields` are in lower case.
[[nodiscard]] Outcome<std::optional<Claim>> claim_of_form(const Pairs& fields);

/// The key and the times for a new presigned URL.
struct Presigning {
  std::string access_key;
  Bytes secret;
  std::uint64_t now_ms = 0;
  std::uint64_t seconds = 0;  ///< how long the URL is valid
};

/// Signs the request, and returns its presigned URL without the scheme and the host. Host must be
/// the only header of the request.
[[nodiscard]] std::string presigned(Request request, const Presigning& with);

/// Adds the headers that a presigned URL carries as parameters. Call this after claim_of().
void adopt_headers_of_url(Request& request);

}  // namespace coterie::s3
