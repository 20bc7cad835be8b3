#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/text/name_rules.h"
#include "node/s3/formats/http.h"

/// The console uses the S3 port through presigned URLs, which the admin port signs. So no file ever
/// has the origin of the console. The signature of such a URL is checked even without accounts.
namespace coterie::s3 {

[[nodiscard]] inline bool is_console_url(const Request& request) {
  return request.has_parameter("X-Amz-Algorithm") &&
         request.parameter("X-Amz-Credential").starts_with(console_key_prefix);
}

/// Returns the secret of the console's URLs in a cluster without accounts. It must only keep out
/// the pages of other sites. Both parts are random, and no log or status shows the second one.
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
