#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

#include "base/error.h"

/// Makes the keys and certificates of a cluster with OpenSSL. All of them are texts in PEM format.
/// A certificate names the cluster in the field O, the kind of its holder in OU, and the holder
/// in CN.
namespace coterie::admin_tool {

struct Authority {
  std::string certificate;
  std::string key;
};

/// The time in which a certificate is valid.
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

/// Returns a new private key on the curve P-256, which all TLS clients know.
[[nodiscard]] Result<std::string> make_private_key();
[[nodiscard]] Result<Authority> make_authority(const std::string& cluster, Validity validity);
/// Returns a certificate for `holder`, which expires no later than the authority.
[[nodiscard]] Result<std::string> issue_certificate(const Authority& authority,
                                                    const Holder& holder, Validity validity);
[[nodiscard]] Result<CertificateFacts> read_certificate(const std::string& certificate);

}  // namespace coterie::admin_tool
