#include "base/env/tls/public_certificate.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/env/tls/tls_checks.h"

namespace coterie {
namespace {

using CertificateStack = STACK_OF(X509);

CertificateStack* intermediates_of(SSL_CTX* ssl) {
  CertificateStack* out = nullptr;
  SSL_CTX_ctrl(ssl, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&out));
  return out;
}

bool certifies_name(X509* certificate, std::string_view host,
                    Wildcards wildcards = Wildcards::match) {
  if (host.ends_with('.')) host.remove_suffix(1);
  const unsigned rules = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                         (wildcards == Wildcards::match ? X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS
                                                        : X509_CHECK_FLAG_NO_WILDCARDS);
  return !host.empty() &&
         X509_check_host(certificate, host.data(), host.size(), rules, nullptr) == 1;
}

/// Returns why clients would refuse the certificate. The node does not know their roots, so it
/// follows the chain only as far as the file has it.
std::optional<std::string> server_chain_fault(SSL_CTX* ssl, PublicCertificate::Dates dates) {
  X509* own = SSL_CTX_get0_certificate(ssl);
  if (X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1) {
    return "it has the wrong key usage: a server needs serverAuth and digitalSignature";
  }
  if (X509_get_ext_by_NID(own, NID_subject_alt_name, -1) < 0) {
    return "it has no alternative name (subjectAltName), and the CN does not count";
  }
  const std::shared_ptr<X509_STORE> ends(X509_STORE_new(), X509_STORE_free);
  const std::shared_ptr<X509_STORE_CTX> chain(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  check(ends != nullptr && chain != nullptr, "OpenSSL gets memory");
  const CertificateStack* rest = intermediates_of(ssl);
  if (sk_X509_num(rest) <= 0) X509_STORE_add_cert(ends.get(), own);
  for (int i = 0; i < sk_X509_num(rest); ++i) {
    X509_STORE_add_cert(ends.get(), sk_X509_value(rest, i));
  }
  if (X509_STORE_CTX_init(chain.get(), ends.get(), own, nullptr) != 1) return take_openssl_error();
  X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_PARTIAL_CHAIN);
  if (dates == PublicCertificate::Dates::ignored) {
    X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_NO_CHECK_TIME);
  }
  if (X509_verify_cert(chain.get()) == 1) return std::nullopt;
  return chain_fault(chain.get(), {});
}

std::optional<std::string_view> hello_extension(SSL* ssl, unsigned type) {
  const unsigned char* bytes = nullptr;
  std::size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, type, &bytes, &size) != 1) return std::nullopt;
  return std::string_view(reinterpret_cast<const char*>(bytes), size);
}

/// Returns the name that the client asks for (SNI), or an empty string. OpenSSL checks the form of
/// the extension afterwards.
std::string_view name_in_hello(SSL* ssl) {
  constexpr std::size_t head_bytes = 5;  // the list's length, and the type and length of its entry
  const auto list = hello_extension(ssl, TLSEXT_TYPE_server_name).value_or("");
  return list.size() > head_bytes ? list.substr(head_bytes) : std::string_view();
}

/// Returns true for the hello of a Coterie tool that trusts the cluster's authority. A name cannot
/// tell it from other clients if both certificates have that name, and released tools send no mark.
/// But they all offer exactly what set_protocol_rules() sets. This grants nothing: it only picks
/// the certificate to show.
bool is_hello_of_tool(SSL* ssl) {
  using namespace std::string_view_literals;
  const unsigned char* bytes = nullptr;
  const std::size_t size = SSL_client_hello_get0_ciphers(ssl, &bytes);
  std::string_view ciphers(reinterpret_cast<const char*>(bytes), size);
  if (ciphers.ends_with("\x00\xff"sv)) ciphers.remove_suffix(2);  // some versions of OpenSSL add it
  return ciphers == "\x13\x01\x13\x02\x13\x03"sv &&
         hello_extension(ssl, TLSEXT_TYPE_supported_groups) ==
             "\x00\x08\x00\x1d\x00\x17\x00\x18\x00\x19"sv &&
         // Go may offer the same, but always asks for the certificate's status.
         !hello_extension(ssl, TLSEXT_TYPE_status_request) &&
         !hello_extension(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation);
}

}  // namespace

Result<std::shared_ptr<const PublicCertificate>> PublicCertificate::read(
    const TlsSettings& settings, Dates dates) {
  auto context =
      TlsContext::read({.certificate = settings.public_certificate, .key = settings.public_key});
  if (!context) return std::unexpected(context.error());
  const auto fault = server_chain_fault(context->ssl.get(), dates);
  ERR_clear_error();
  if (fault) {
    return fail(ErrorCode::invalid_argument,
                "clients would refuse " + settings.public_certificate + ": " + *fault);
  }
  auto out = std::make_shared<PublicCertificate>();
  out->context_ = *std::move(context);
  return out;
}

bool PublicCertificate::names(std::string_view host, Wildcards wildcards) const {
  return certifies_name(SSL_CTX_get0_certificate(context_.ssl.get()), host, wildcards);
}

bool PublicCertificate::names_an_ip_address() const {
  const X509* own = SSL_CTX_get0_certificate(context_.ssl.get());
  const std::shared_ptr<GENERAL_NAMES> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(own, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    if (sk_GENERAL_NAME_value(all.get(), i)->type == GEN_IPADD) return true;
  }
  return false;
}

bool PublicCertificate::offer(SSL* ssl, bool is_default) const {
  const std::string_view name = name_in_hello(ssl);
  X509* of_node = SSL_get_certificate(ssl);
  const bool node_fits = of_node != nullptr && (name.empty() || certifies_name(of_node, name));
  const bool fits = name.empty() ? is_default : names(name, Wildcards::match);
  if (node_fits && (!fits || is_hello_of_tool(ssl))) return true;
  // Only the certificate changes. SSL_set_SSL_CTX() would also change the trusted authorities.
  SSL_CTX* own = context_.ssl.get();
  SSL_certs_clear(ssl);
  return SSL_use_cert_and_key(ssl, SSL_CTX_get0_certificate(own), SSL_CTX_get0_privatekey(own),
                              intermediates_of(own), 1) == 1;
}

}  // namespace coterie
