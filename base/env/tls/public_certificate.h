#pragma once

#include <memory>
#include <string_view>

#include "base/env/tls/tls_context.h"
#include "base/error.h"

struct ssl_st;

namespace coterie {

/// A node's second certificate, from an authority that its clients trust anyway. The node only
/// shows it, and never trusts its chain. Immutable.
class PublicCertificate {
 public:
  enum class Dates : bool { checked, ignored };

  /// Reads the files, and checks them as clients will, except for the root. Error:
  /// invalid_argument.
  [[nodiscard]] static Result<std::shared_ptr<const PublicCertificate>> read(
      const TlsSettings& settings, Dates dates = Dates::checked);

  [[nodiscard]] WallTime expires() const { return context_.certificates.front().expires; }
  [[nodiscard]] bool names(std::string_view host, Wildcards wildcards) const;
  [[nodiscard]] bool names_an_ip_address() const;

  /// Puts this certificate in the place of the node's, unless the client expects that one. Call it
  /// while OpenSSL looks at the client's hello. If `is_default` is set, other people's clients also
  /// get it if they send no name. Returns false if OpenSSL fails.
  [[nodiscard]] bool offer(ssl_st* ssl, bool is_default) const;

 private:
  TlsContext context_;
};

/// The public certificate that a server's session may show.
struct PublicOffer {
  std::shared_ptr<const PublicCertificate> certificate{};
  bool is_default = false;  ///< see PublicCertificate::offer()
};

}  // namespace coterie
