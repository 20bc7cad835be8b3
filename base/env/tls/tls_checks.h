#pragma once

#include <optional>
#include <string>

struct ssl_st;
struct x509_st;
struct x509_store_ctx_st;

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

/// Returns why the holder of a valid certificate is refused, or nullopt if it passes.
[[nodiscard]] std::optional<std::string> holder_fault(const CertificateHolder& holder,
                                                      const CertificateDemands& demands);

/// Describes the error that OpenSSL has just found in a chain of certificates. The words name the
/// certificate that has the fault. `host` is the host that the first certificate must name.
[[nodiscard]] std::string chain_fault(x509_store_ctx_st* chain, const std::string& host);

/// Returns a description of the last error of the session `ssl` on this thread, and clears
/// OpenSSL's error queue.
[[nodiscard]] std::string take_session_error(ssl_st* ssl);

}  // namespace coterie
