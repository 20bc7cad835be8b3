#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/env/tls/tls_status.h"
#include "base/error.h"
#include "base/security_modes.h"

struct ssl_ctx_st;
struct x509_st;
struct x509_store_st;

namespace coterie {

/// The TLS settings of a node or a client. The first four fields are paths of PEM files. A client
/// needs only `authority`.
struct TlsSettings {
  std::string authority{};
  std::string certificate{};
  std::string key{};
  std::string client_authority{};
  /// The cluster name that every certificate must contain. Empty for clients.
  std::string cluster{};
  /// The host names and addresses that a node's own certificate must cover. Empty for clients.
  std::vector<std::string> hosts{};
  TlsVersion oldest_version = TlsVersion::v1_3;
  TlsMode mode = TlsMode::require;
  /// If true, Tls::dial() first reloads the files if they have changed. Clients use this, because
  /// they have no thread that could watch the files.
  bool reloads_at_dial = false;
  /// The files of a node's PublicCertificate, and the names of the ports that may show it. With
  /// them, the first four fields may be empty.
  std::string public_certificate{};
  std::string public_key{};
  std::vector<std::string> public_ports{};
  /// If true, Tls::load() takes a public certificate that has expired or is not valid yet.
  bool accepts_expired_public_certificate = false;
  /// If true, a node with only a public certificate admits plain connections from its own machine.
  bool plain_from_localhost = true;
  /// For tools: a file of authorities whose certificates need only name the dialled host.
  std::string public_authority{};
};

/// Says whether the name *.example.org in a certificate stands for other hosts, or only for itself.
enum class Wildcards : bool { match, are_literal };

/// A snapshot of the TLS files, loaded into OpenSSL objects.
struct TlsContext {
  /// Loads the PEM files. Fails with invalid_argument and a message that names the bad file and
  /// says what is wrong with it.
  [[nodiscard]] static Result<TlsContext> read(const TlsSettings& settings);

  /// Holds this side's certificate and key, and trusts only the cluster's authority and
  /// `public_authorities`.
  std::shared_ptr<ssl_ctx_st> ssl;
  /// The certificate authorities that are trusted to sign user certificates.
  std::shared_ptr<x509_store_st> user_authorities;
  std::vector<TlsStatus::Certificate> certificates;
  /// The content of TlsSettings::public_authority.
  std::vector<std::shared_ptr<x509_st>> public_authorities{};
};

/// Returns a hash of the contents and modes of the files. It follows links, so it also changes when
/// a link is swapped.
[[nodiscard]] std::size_t stamp_of_files(const TlsSettings& settings);

/// Returns the message of the last OpenSSL error on this thread, and clears OpenSSL's error queue.
[[nodiscard]] std::string take_openssl_error();

}  // namespace coterie
