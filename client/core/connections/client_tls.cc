#include "client/core/connections/client_tls.h"

#include "base/env/tls/tls.h"

namespace coterie::client {

Result<std::shared_ptr<Tls>> load_tls(const TlsOptions& options) {
  if (options.certificate.empty() != options.key.empty()) {
    return fail(ErrorCode::invalid_argument, "give both a TLS certificate and its key, or neither");
  }
  if (options.authority.empty()) {
    if (options.certificate.empty()) return nullptr;
    return fail(ErrorCode::invalid_argument,
                "with a TLS certificate, also give the authority that signed those of the nodes");
  }
  return Tls::load({.authority = options.authority,
                    .certificate = options.certificate,
                    .key = options.key,
                    .reloads_at_dial = true});
}

}  // namespace coterie::client
