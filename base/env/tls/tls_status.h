#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/instant.h"

namespace coterie {

/// A node's TLS status. All fields are empty if TLS is disabled.
struct TlsStatus {
  struct Certificate {
    std::string what;  ///< "node", "authority", "client_authority" or "public_certificate"
    WallTime expires;  ///< the earliest expiry time of any certificate in the file
  };
  struct Refusal {
    std::string words;  ///< a sentence that says which connection failed and why
    bool is_between_nodes = false;
    Instant at;
  };

  std::vector<Certificate> certificates;
  /// The connections that were refused within the last limits::tls_refusal_memory.
  std::vector<Refusal> refusals;
  std::string reload_error;      ///< why reloading the TLS files failed, or empty
  std::uint64_t handshakes = 0;  ///< completed handshakes
  std::uint64_t refused = 0;     ///< failed TLS sessions plus refused plaintext connections
  std::uint64_t plain = 0;       ///< accepted plaintext connections
};

}  // namespace coterie
