#pragma once

#include <optional>
#include <string>

struct x509_st;

namespace coterie {

/// The identity in a certificate's subject. A field is empty if its attribute is missing or appears
/// more than once.
struct CertificateHolder {
  std::string cluster;  ///< the cluster's name, from the subject's O (organization)
  std::string kind;     ///< the subject's OU (organizational unit): "node" or "user"
  std::string name;     ///< the subject's CN (common name)
};
[[nodiscard]] CertificateHolder holder_of(const x509_st* certificate);

/// The requirements that the other side's certificate must meet in a TLS handshake.
struct CertificateDemands {
  std::string cluster{};  ///< the cluster that the certificate must name; empty accepts any
  /// The host that this side has dialled, which the certificate must name. Empty if no host is
  /// required.
  std::string host{};
  /// If true, the certificate must belong to a node. If false, a user's certificate is accepted
  /// too.
  bool is_node = true;
};

/// Returns why a certificate is refused, or nullopt if it passes. `verdict` is the result of
/// OpenSSL's own checks, such as X509_V_OK.
[[nodiscard]] std::optional<std::string> certificate_fault(const CertificateHolder& holder,
                                                           int verdict,
                                                           const CertificateDemands& demands);

/// Returns a description of the last TLS session error on this thread, and clears OpenSSL's error
/// queue.
[[nodiscard]] std::string take_session_error();

}  // namespace coterie
