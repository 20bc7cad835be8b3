#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/text/name_rules.h"
#include "node/ports/s3/formats/http.h"

/// The console uses the S3 port through presigned URLs, which the admin port signs. So browsers
/// never treat a file as a page of the console. These signatures are checked even without accounts.
namespace coterie::s3 {

[[nodiscard]] inline bool is_console_url(const Request& request) {
  return request.has_parameter("X-Amz-Algorithm") &&
         request.parameter("X-Amz-Credential").starts_with(console_key_prefix);
}

/// Returns the secret that signs the console's URLs if accounts are off. Its only job is to stop
/// other web sites from signing. Both arguments are random, and no log or status shows the seed.
[[nodiscard]] inline Bytes secret_without_accounts(ClusterId cluster, std::uint64_t hash_seed) {
  return to_hex(cluster) + to_hex(hash_seed);
}

/// Returns the headers of each answer to such a URL. A page of any origin may read the answer,
/// because the signature alone gives the right. A file that is opened as a page runs no script.
[[nodiscard]] inline Pairs console_headers() {
  return {{"Access-Control-Allow-Origin", "*"},   {"Access-Control-Allow-Methods", "*"},
          {"Access-Control-Allow-Headers", "*"},  {"Access-Control-Expose-Headers", "*"},
          {"Content-Security-Policy", "sandbox"}, {"X-Content-Type-Options", "nosniff"}};
}

}  // namespace coterie::s3
