#include "base/env/tls/tls_checks.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>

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

std::string shown_common_name(const X509_NAME* name) {
  return shown_name(only_field(name, NID_commonName));
}

std::string shown_time(const ASN1_TIME* time) {
  std::tm parts{};
  std::array<char, 32> text{};
  ASN1_TIME_to_tm(time, &parts);
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M UTC", &parts)};
}

/// Names the certificate of the chain in which OpenSSL has found an error.
std::string faulty_certificate(X509_STORE_CTX* chain) {
  const std::string holder = shown_name(holder_of(X509_STORE_CTX_get0_cert(chain)).name);
  const int depth = X509_STORE_CTX_get_error_depth(chain);
  if (depth == 0) return "the certificate of " + holder;
  const bool is_trusted = depth >= X509_STORE_CTX_get_num_untrusted(chain);
  return (is_trusted ? "the authority " : "the intermediate certificate ") +
         shown_common_name(X509_get_subject_name(X509_STORE_CTX_get_current_cert(chain))) +
         " in the chain of " + holder;
}

bool is_issuer_unknown(int error) {
  return error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
         error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
         error == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
         error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
         error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

/// Explains why the chain does not lead to a trusted authority.
std::string unknown_issuer_words(X509_STORE_CTX* chain) {
  X509* last = X509_STORE_CTX_get_current_cert(chain);
  const X509_NAME* issuer = X509_get_issuer_name(last);
  bool has_authority = false;
  bool has_namesake = false;
  auto* trusted = X509_STORE_get1_all_certs(X509_STORE_CTX_get0_store(chain));
  for (int i = 0; i < sk_X509_num(trusted); ++i) {
    X509* each = sk_X509_value(trusted, i);
    has_authority = has_authority || X509_check_ca(each) != 0;
    const std::string name = only_field(X509_get_subject_name(each), NID_commonName);
    has_namesake = has_namesake || (!name.empty() && name == only_field(issuer, NID_commonName));
    X509_free(each);
  }
  sk_X509_free(trusted);
  const std::string it =
      "the certificate of " + shown_name(holder_of(X509_STORE_CTX_get0_cert(chain)).name);
  if (!has_authority) {
    return it +
           " cannot be checked: the file of the authority holds a certificate that is no authority "
           "(CA)";
  }
  if (X509_self_signed(last, 0) == 1 && X509_STORE_CTX_get_error_depth(chain) == 0) {
    return it + " is self-signed; it must be signed by the trusted authority";
  }
  if (has_namesake) return it + " was signed by another authority with the name of the trusted one";
  if (X509_self_signed(last, 0) == 1) {
    return it + " was signed by another authority, " + shown_common_name(issuer);
  }
  // A missing link and a foreign authority look the same from here.
  return faulty_certificate(chain) + " has the unknown issuer " + shown_common_name(issuer) +
         ". Either this intermediate certificate is missing, and must be appended to the file of "
         "the certificate, or the certificate was signed by another authority";
}

std::string wrong_host_words(const X509* certificate, const std::string& host) {
  const std::string words = "does not name the host " + host;
  if (X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0) {
    return words + " among its alternative names";
  }
  return words + ": it has no alternative name (subjectAltName), and the CN does not count";
}

std::string wrong_usage_words(X509* certificate) {
  const auto extended = X509_get_extended_key_usage(certificate);
  const std::string words = "has the wrong key usage: ";
  if ((extended & XKU_SSL_CLIENT) == 0)
    return words + "it lacks clientAuth, which users and nodes need";
  if ((extended & XKU_SSL_SERVER) == 0) return words + "it lacks serverAuth, which nodes need";
  return words + "users and nodes need digitalSignature, and authorities need keyCertSign";
}

std::string verdict_words(int verdict, X509* certificate, const std::string& host) {
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "has expired on " + shown_time(X509_get0_notAfter(certificate));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "is not valid yet, but from " + shown_time(X509_get0_notBefore(certificate)) +
             " on; compare the clocks";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return wrong_host_words(certificate, host);
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "was signed by another authority with the name of its issuer, or is damaged";
    case X509_V_ERR_INVALID_CA:
    case X509_V_ERR_KEYUSAGE_NO_CERTSIGN:
      return (X509_get_extension_flags(certificate) & EXFLAG_CA) == 0
                 ? "may not sign certificates: it is no CA (basicConstraints lacks CA:TRUE)"
                 : "may not sign certificates: its key usage lacks keyCertSign";
    case X509_V_ERR_PATH_LENGTH_EXCEEDED:
      return "allows fewer intermediate certificates below it (pathlen) than the chain has";
    case X509_V_ERR_INVALID_PURPOSE:
      return wrong_usage_words(certificate);
    default:
      return std::string("is not valid: ") + X509_verify_cert_error_string(verdict);
  }
}

/// Looks for a fault in the chain of the side that has dialled, because an alert from the other
/// side says little. Returns words to append, or an empty string. The other side may trust more
/// authorities than this side, so an unknown issuer counts only if `may_blame_issuer` is true.
std::string own_chain_fault(SSL* ssl, bool may_blame_issuer) {
  struct Found {
    std::string issuer;
    std::string other;
  } found;
  X509* own = SSL_get_certificate(ssl);
  if (SSL_is_server(ssl) == 1 || own == nullptr) return {};
  STACK_OF(X509)* intermediates = nullptr;
  SSL_ctrl(ssl, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&intermediates));
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> chain(X509_STORE_CTX_new(),
                                                                         X509_STORE_CTX_free);
  X509_STORE* trusted = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl));
  if (chain == nullptr || X509_STORE_CTX_init(chain.get(), trusted, own, intermediates) != 1)
    return {};
  X509_STORE_CTX_set_purpose(chain.get(), X509_PURPOSE_SSL_CLIENT);
  X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_ex_data(chain.get(), 0, &found);
  X509_STORE_CTX_set_verify_cb(chain.get(), [](int is_good, X509_STORE_CTX* checked) {
    auto& so_far = *static_cast<Found*>(X509_STORE_CTX_get_ex_data(checked, 0));
    std::string& words =
        is_issuer_unknown(X509_STORE_CTX_get_error(checked)) ? so_far.issuer : so_far.other;
    if (is_good != 1 && words.empty()) words = chain_fault(checked, {});
    return 1;
  });
  X509_verify_cert(chain.get());
  ERR_clear_error();
  if (!found.other.empty()) return ": " + found.other;
  return may_blame_issuer && !found.issuer.empty() ? ": " + found.issuer : "";
}

}  // namespace

CertificateHolder holder_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  return {.cluster = only_field(subject, NID_organizationName),
          .kind = only_field(subject, NID_organizationalUnitName),
          .name = only_field(subject, NID_commonName)};
}

std::string chain_fault(X509_STORE_CTX* chain, const std::string& host) {
  const int error = X509_STORE_CTX_get_error(chain);
  X509* faulty = X509_STORE_CTX_get_current_cert(chain);
  if (faulty == nullptr)
    return std::string("a certificate is not valid: ") + X509_verify_cert_error_string(error);
  if (is_issuer_unknown(error)) return unknown_issuer_words(chain);
  return faulty_certificate(chain) + " " + verdict_words(error, faulty, host);
}

std::optional<std::string> holder_fault(const CertificateHolder& holder,
                                        const CertificateDemands& demands) {
  const std::string it = "the certificate of " + shown_name(holder.name) + " ";
  if (!demands.cluster.empty() && holder.cluster != demands.cluster) {
    return it + "belongs to another cluster: its O is " + shown_name(holder.cluster) + ", not " +
           shown_name(demands.cluster);
  }
  if (holder.kind == "node") return std::nullopt;
  if (demands.is_node) return it + "is not that of a node: its OU must be \"node\"";
  if (holder.kind == "user" && !holder.name.empty()) return std::nullopt;
  return it + "is not that of a user: its OU must be \"user\", and its CN the user's name";
}

std::string take_session_error(SSL* ssl) {
  const int reason = ERR_GET_REASON(ERR_peek_last_error());
  std::string words = take_openssl_error();
  switch (reason) {
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return "the other side says that our certificate has expired" + own_chain_fault(ssl, false);
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
      return "the other side does not trust the authority of our certificate" +
             own_chain_fault(ssl, true);
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      words = own_chain_fault(ssl, false);
      return "the other side refuses our certificate" +
             (words.empty() ? "; check its cluster (O), kind (OU) and hosts" : words);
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
