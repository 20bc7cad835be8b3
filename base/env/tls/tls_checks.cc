#include "base/env/tls/tls_checks.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>

#include "base/env/tls/tls_context.h"

namespace coterie {
namespace {

std::string only_field(const X509_NAME* subject, int field) {
  const int at = X509_NAME_get_index_by_NID(subject, field, -1);
  if (at < 0 || X509_NAME_get_index_by_NID(subject, field, at) >= 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  std::string out(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return out;
}

/// Makes a name from an untrusted certificate safe to print in logs and terminals.
std::string shown_name(const std::string& name) {
  std::string out = name.substr(0, 64);
  std::ranges::replace_if(
      out, [](char c) { return c < ' ' || c > '~' || c == '"'; }, '?');
  return '"' + out + '"';
}

std::string verdict_words(int verdict, const std::string& host) {
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "has expired, or that of its authority has";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "is not valid yet; compare the clocks";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "does not name the host " + host;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "was signed by another authority";
    case X509_V_ERR_INVALID_PURPOSE:
      return "has the wrong key usage; users need clientAuth, and nodes also serverAuth";
    default:
      return std::string("is not valid: ") + X509_verify_cert_error_string(verdict);
  }
}

}  // namespace

CertificateHolder holder_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  return {.cluster = only_field(subject, NID_organizationName),
          .kind = only_field(subject, NID_organizationalUnitName),
          .name = only_field(subject, NID_commonName)};
}

std::optional<std::string> certificate_fault(const CertificateHolder& holder, int verdict,
                                             const CertificateDemands& demands) {
  const std::string it = "the certificate of " + shown_name(holder.name) + " ";
  if (verdict != X509_V_OK) return it + verdict_words(verdict, demands.host);
  if (!demands.cluster.empty() && holder.cluster != demands.cluster) {
    return it + "belongs to another cluster: its O is " + shown_name(holder.cluster) + ", not " +
           shown_name(demands.cluster);
  }
  if (holder.kind == "node") return std::nullopt;
  if (demands.is_node) return it + "is not that of a node: its OU must be \"node\"";
  if (holder.kind == "user" && !holder.name.empty()) return std::nullopt;
  return it + "is not that of a user: its OU must be \"user\", and its CN the user's name";
}

std::string take_session_error() {
  const int reason = ERR_GET_REASON(ERR_peek_last_error());
  std::string words = take_openssl_error();
  switch (reason) {
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return "the other side says that our certificate has expired";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
      return "the other side does not trust the authority of our certificate";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      return "the other side refuses our certificate; check its cluster (O), kind (OU) and hosts";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "this port is for nodes, and demands the certificate of a node";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the other side has shown no certificate";
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return "the two sides have no version of TLS in common; see tls.oldest_version";
    case SSL_R_WRONG_VERSION_NUMBER:
      return "the other side answers without TLS; it has no certificate, or too many connections";
    default:
      return words;
  }
}

}  // namespace coterie
