#include "base/env/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <functional>
#include <system_error>
#include <utility>

#include "base/env/posix/secret_file.h"
#include "base/env/tls/pem_content.h"
#include "base/limits/tls_limits.h"

namespace coterie {
namespace {

using Certificates = std::vector<std::shared_ptr<X509>>;

/// Keeps OpenSSL from asking for a pass phrase on the terminal.
int no_pass_phrase(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*data*/) {
  return -1;
}

std::unexpected<Error> openssl_failure(const std::string& words) {
  return fail(ErrorCode::invalid_argument, words + " (" + take_openssl_error() + ")");
}

/// Returns an empty string if `path` is not a regular file that can be read.
Bytes content_of(const std::string& path) {
  std::error_code unknown;
  const auto size = std::filesystem::file_size(path, unknown);
  if (unknown) return {};
  Bytes content(std::min<std::size_t>(size, limits::tls_file_bytes), '\0');
  std::ifstream in(path, std::ios::binary);
  in.read(content.data(), std::ssize(content));
  content.resize(static_cast<std::size_t>(in.gcount()));
  return content;
}

/// Explains why OpenSSL could not read a file.
std::unexpected<Error> unreadable_pem(const std::string& path, PemKind wanted) {
  const std::string reason = take_openssl_error();
  return fail(
      ErrorCode::invalid_argument,
      path + " " +
          pem_misfit(content_of(path), wanted).value_or("has damaged PEM text (" + reason + ")"));
}

Result<Certificates> read_certificates(const std::string& path) {
  if (auto fit = check_trusted_file(path); !fit) return std::unexpected(fit.error());
  const std::shared_ptr<BIO> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  if (file == nullptr) return openssl_failure(path + " cannot be read");
  Certificates out;
  while (X509* next = PEM_read_bio_X509(file.get(), nullptr, no_pass_phrase, nullptr)) {
    out.emplace_back(next, X509_free);
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  if (out.empty() || !is_at_end) return unreadable_pem(path, PemKind::certificate);
  ERR_clear_error();
  return out;
}

WallTime first_expiry(const Certificates& certificates) {
  WallTime first = WallTime::max();
  for (const auto& certificate : certificates) {
    std::tm time{};
    ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &time);
    first = std::min(first, WallTime(std::chrono::seconds(::timegm(&time))));
  }
  return first;
}

/// Nodes know the tools by these groups and cipher suites; see is_hello_of_tool().
bool set_protocol_rules(SSL_CTX* ssl, const TlsSettings& settings) {
  // TLS sessions are never resumed, so every new connection is verified against the current
  // certificate authorities.
  SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(ssl, 0);
  SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(ssl, 1);
  SSL_CTX_set_security_level(ssl, 2);
  SSL_CTX_set_verify_depth(ssl, limits::tls_chain_depth);
  SSL_CTX_set_default_passwd_cb(ssl, no_pass_phrase);
  // Accept an intermediate certificate authority as the trust anchor, without having to trust its
  // root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
  // Offer only elliptic curves for the key exchange. Finite-field Diffie-Hellman is slow, so an
  // attacker could use it to waste our CPU time.
  std::string groups = "X25519:P-256:P-384:P-521";
  // A tool without the cluster's authority differs, so that it gets the public certificate.
  if (settings.authority.empty() && !settings.public_authority.empty()) groups += ":X448";
  const int version = settings.oldest_version == TlsVersion::v1_2 ? TLS1_2_VERSION : TLS1_3_VERSION;
  return SSL_CTX_ctrl(ssl, SSL_CTRL_SET_GROUPS_LIST, 0, groups.data()) == 1 &&
         SSL_CTX_set_min_proto_version(ssl, version) == 1 &&
         SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
         SSL_CTX_set_ciphersuites(
             ssl, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") ==
             1;
}

Result<void> add_authorities(TlsContext& context, const std::string& path, bool signs_nodes) {
  const auto authorities = read_certificates(path);
  if (!authorities) return std::unexpected(authorities.error());
  SSL_CTX* ssl = context.ssl.get();
  for (const auto& each : *authorities) {
    const bool is_added =
        X509_STORE_add_cert(context.user_authorities.get(), each.get()) == 1 &&
        SSL_CTX_add_client_CA(ssl, each.get()) == 1 &&
        (!signs_nodes || X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl), each.get()) == 1);
    if (!is_added) return openssl_failure(path + " cannot be used");
  }
  context.certificates.push_back(
      {signs_nodes ? "authority" : "client_authority", first_expiry(*authorities)});
  return {};
}

Result<void> add_public_authorities(TlsContext& context, const std::string& path) {
  auto authorities = read_certificates(path);
  if (!authorities) return std::unexpected(authorities.error());
  for (const auto& each : *authorities) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context.ssl.get()), each.get()) != 1) {
      return openssl_failure(path + " cannot be used");
    }
  }
  context.public_authorities = *std::move(authorities);
  return {};
}

/// Explains why `key` does not fit the first certificate of `chain`.
std::string mismatch_words(const TlsSettings& settings, const Certificates& chain,
                           const EVP_PKEY* key) {
  const auto has_key = [key](const auto& each) {
    return X509_check_private_key(each.get(), key) == 1;
  };
  if (std::ranges::any_of(chain, has_key)) {
    return settings.certificate +
           " has its certificates in the wrong order: the one that belongs to the key must come "
           "first, and then the intermediate ones";
  }
  const std::string words = settings.key + " is not the key of " + settings.certificate;
  if (std::ranges::any_of(read_certificates(settings.authority).value_or(Certificates()),
                          has_key)) {
    return words + ", but of " + settings.authority + "; the files may be swapped";
  }
  const bool is_authority = X509_check_ca(chain.front().get()) == 1;
  return is_authority ? words + ", which holds the certificate of an authority" : words;
}

Result<void> add_own_certificate(TlsContext& context, const TlsSettings& settings) {
  const auto chain = read_certificates(settings.certificate);
  if (!chain) return std::unexpected(chain.error());
  if (auto fit = check_trusted_file(settings.key); !fit) return fit;
  SSL_CTX* ssl = context.ssl.get();
  if (SSL_CTX_use_PrivateKey_file(ssl, settings.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return unreadable_pem(settings.key, PemKind::private_key);
  }
  if (const EVP_PKEY* key = SSL_CTX_get0_privatekey(ssl);
      X509_check_private_key(chain->front().get(), key) != 1) {
    std::string words = mismatch_words(settings, *chain, key);
    ERR_clear_error();
    return fail(ErrorCode::invalid_argument, std::move(words));
  }
  if (SSL_CTX_use_certificate_chain_file(ssl, settings.certificate.c_str()) != 1) {
    return openssl_failure(settings.certificate + " cannot be used");
  }
  if (SSL_CTX_check_private_key(ssl) != 1) {
    return openssl_failure(settings.key + " is not the key of " + settings.certificate);
  }
  context.certificates.push_back({"node", first_expiry(*chain)});
  return {};
}

}  // namespace

std::size_t stamp_of_files(const TlsSettings& settings) {
  Bytes all;
  for (const std::string* path :
       {&settings.authority, &settings.certificate, &settings.key, &settings.client_authority,
        &settings.public_certificate, &settings.public_key, &settings.public_authority}) {
    std::error_code unknown;
    all += content_of(*path);
    all += std::to_string(static_cast<int>(std::filesystem::status(*path, unknown).permissions()));
  }
  return std::hash<Bytes>()(all);
}

std::string take_openssl_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason == nullptr ? "OpenSSL gives no reason" : reason;
}

Result<TlsContext> TlsContext::read(const TlsSettings& settings) {
  // Disable OpenSSL's cleanup at exit, because a Client in a static variable may still use OpenSSL
  // during exit().
  OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);
  TlsContext out{.ssl = {SSL_CTX_new(TLS_method()), SSL_CTX_free},
                 .user_authorities = {X509_STORE_new(), X509_STORE_free},
                 .certificates = {}};
  if (out.ssl == nullptr || out.user_authorities == nullptr ||
      !set_protocol_rules(out.ssl.get(), settings)) {
    return openssl_failure("OpenSSL cannot be set up");
  }
  Result<void> done;
  if (!settings.certificate.empty()) done = add_own_certificate(out, settings);
  if (done && !settings.authority.empty()) done = add_authorities(out, settings.authority, true);
  if (done && !settings.public_authority.empty()) {
    done = add_public_authorities(out, settings.public_authority);
  }
  if (done && !settings.client_authority.empty()) {
    done = add_authorities(out, settings.client_authority, false);
  }
  if (!done) return std::unexpected(done.error());
  return out;
}

}  // namespace coterie
