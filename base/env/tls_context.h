#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/env/tls_status.h"
#include "base/error.h"
#include "base/security_modes.h"

struct ssl_ctx_st;
struct x509_store_st;

namespace coterie {

/// The first four fields are paths of PEM files. A client needs only `authority`.
struct TlsSettings {
  std::string authority{};
  std::string certificate{};
  std::string key{};
  std::string client_authority{};
  /// The cluster that all certificates must name. Clients leave it empty.
  std::string cluster{};
  /// The hosts that a node's own certificate must name. Clients leave it empty.
  std::vector<std::string> hosts{};
  TlsVersion oldest_version = TlsVersion::v1_3;
  TlsMode mode = TlsMode::require;
};

/// The content of the TLS files at one moment, as objects of OpenSSL.
struct TlsContext {
  /// Error: invalid_argument. The message names the file and says what is wrong with it.
  [[nodiscard]] static Result<TlsContext> read(const TlsSettings& settings);

  /// Holds this side's certificate and key, and trusts only the cluster's authority.
  std::shared_ptr<ssl_ctx_st> ssl;
  /// All authorities that may sign the certificates of users.
  std::shared_ptr<x509_store_st> user_authorities;
  std::vector<TlsStatus::Certificate> certificates;
};

/// Returns OpenSSL's words for its last error on this thread, and clears its list of errors.
[[nodiscard]] std::string take_openssl_error();

}  // namespace coterie
