#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/instant.h"

namespace coterie {

/// The state of a node's TLS. Without TLS, all fields are empty.
struct TlsStatus {
  struct Certificate {
    std::string what;  ///< "node", "authority" or "client_authority"
    WallTime expires;  ///< the earliest expiry among the certificates of the file
  };
  struct Refusal {
    std::string words;  ///< a sentence that names the other side and the reason
    bool is_between_nodes = false;
    Instant at;
  };

  std::vector<Certificate> certificates;
  std::vector<Refusal> refusals;  ///< the refusals within the last limits::tls_refusal_memory
  std::string reload_error;       ///< why reloading the TLS files failed, or empty
  std::uint64_t handshakes = 0;   ///< completed handshakes
  std::uint64_t refused = 0;      ///< failed sessions, and plain connections that were refused
  std::uint64_t plain = 0;        ///< plain connections that were accepted
};

}  // namespace coterie
