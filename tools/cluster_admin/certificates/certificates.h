#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

#include "base/error.h"

/// Creates a cluster's keys and certificates with OpenSSL, all in PEM format. In a certificate, the
/// O field names the cluster, OU the kind of holder, and CN the holder.
namespace coterie::admin_tool {

struct Authority {
  std::string certificate;
  std::string key;
};

/// The period during which a certificate is valid.
struct Validity {
  std::time_t from = 0;
  std::time_t until = 0;
};

/// The node or user to whom a certificate belongs.
struct Holder {
  enum class Kind : std::uint8_t { node, user };
  Kind kind = Kind::node;
  std::string name;
  std::vector<std::string> hosts;  ///< the host names and IP addresses of a node
  std::string key;
};

/// The fields that were read from a certificate.
struct CertificateFacts {
  std::string cluster;
  std::vector<std::string> hosts;
  std::time_t until = 0;
};

/// Returns a new private key on the P-256 curve, which all TLS clients support.
[[nodiscard]] Result<std::string> make_private_key();
[[nodiscard]] Result<Authority> make_authority(const std::string& cluster, Validity validity);
/// Issues a certificate to `holder`. The certificate expires no later than the authority's own.
[[nodiscard]] Result<std::string> issue_certificate(const Authority& authority,
                                                    const Holder& holder, Validity validity);
[[nodiscard]] Result<CertificateFacts> read_certificate(const std::string& certificate);

}  // namespace coterie::admin_tool
