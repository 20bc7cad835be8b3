#include "tools/cluster_admin/certificates/certificates.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/host.h"

namespace coterie::admin_tool {
namespace {

struct OpenSslFree {
  void operator()(BIO* each) const { BIO_free(each); }
  void operator()(BIGNUM* each) const { BN_free(each); }
  void operator()(EVP_PKEY* each) const { EVP_PKEY_free(each); }
  void operator()(GENERAL_NAMES* each) const { GENERAL_NAMES_free(each); }
  void operator()(X509* each) const { X509_free(each); }
  void operator()(X509_EXTENSION* each) const { X509_EXTENSION_free(each); }
};
template <class T>
using OpenSsl = std::unique_ptr<T, OpenSslFree>;

std::unexpected<Error> openssl_failure(const std::string& what) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return fail(ErrorCode::invalid_argument, reason == nullptr ? what : what + " (" + reason + ")");
}

/// Parses PEM text with the OpenSSL function `read`. Returns nullptr on failure. Never prompts for
/// a passphrase, so encrypted keys fail.
template <class T>
OpenSsl<T> from_pem(const std::string& text, T* (*read)(BIO*, T**, pem_password_cb*, void*)) {
  const OpenSsl<BIO> in(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  const auto no_pass_phrase = [](char*, int, int, void*) { return -1; };
  return OpenSsl<T>(in ? read(in.get(), nullptr, no_pass_phrase, nullptr) : nullptr);
}

template <class Write>
Result<std::string> to_pem(Write write) {
  const OpenSsl<BIO> out(BIO_new(BIO_s_mem()));
  if (!out || write(out.get()) != 1) return openssl_failure("cannot write the PEM format");
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string asn1_text(const ASN1_STRING* text) {
  const unsigned char* begin = ASN1_STRING_get0_data(text);
  return {begin, begin + ASN1_STRING_length(text)};
}

/// The contents of a certificate before it is signed. Each pair holds a field's OpenSSL id (NID)
/// and its value.
struct CertificateDraft {
  std::vector<std::pair<int, std::string>> subject;
  std::vector<std::pair<int, std::string>> extensions;
  EVP_PKEY* key = nullptr;
  Validity validity;
};

bool fill_certificate(X509* made, const CertificateDraft& draft, X509* issuer) {
  const auto add_to_subject = [made](const auto& field) {
    const auto* value = reinterpret_cast<const unsigned char*>(field.second.c_str());
    return X509_NAME_add_entry_by_NID(X509_get_subject_name(made), field.first, MBSTRING_UTF8,
                                      value, -1, -1, 0) == 1;
  };
  const auto add_extension = [made, issuer](const auto& field) {
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
    const OpenSsl<X509_EXTENSION> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, field.first, field.second.c_str()));
    return extension && X509_add_ext(made, extension.get(), -1) == 1;
  };
  constexpr int serial_bits = 127;
  const OpenSsl<BIGNUM> serial(BN_new());
  return serial && BN_rand(serial.get(), serial_bits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr &&
         X509_set_version(made, X509_VERSION_3) == 1 && X509_set_pubkey(made, draft.key) == 1 &&
         ASN1_TIME_set(X509_getm_notBefore(made), draft.validity.from) != nullptr &&
         ASN1_TIME_set(X509_getm_notAfter(made), draft.validity.until) != nullptr &&
         std::ranges::all_of(draft.subject, add_to_subject) &&
         X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1 &&
         std::ranges::all_of(draft.extensions, add_extension);
}

/// Builds a certificate from `draft`, signs it with `key`, and returns it as PEM text. If `issuer`
/// is nullptr, the certificate is its own issuer.
Result<std::string> sign_certificate(const CertificateDraft& draft, X509* issuer, EVP_PKEY* key) {
  const OpenSsl<X509> made(X509_new());
  if (!made || !fill_certificate(made.get(), draft, issuer == nullptr ? made.get() : issuer) ||
      X509_sign(made.get(), key, EVP_sha256()) <= 0) {
    return openssl_failure("cannot make the certificate");
  }
  return to_pem([&made](BIO* out) { return PEM_write_bio_X509(out, made.get()); });
}

/// Returns true for the wildcards that OpenSSL can match, such as "*.example.org".
bool is_matchable_wildcard(const std::string& host) {
  return host.starts_with("*.") && is_host_name(host.substr(2)) &&
         std::ranges::count(host, '.') >= 2 && !host.ends_with('.') && !host.contains('_');
}

/// Returns the hosts as a list in OpenSSL's syntax, such as "DNS:localhost,IP:127.0.0.1".
Result<std::string> alternative_names(const std::vector<std::string>& hosts) {
  std::string out;
  for (const auto& host : hosts) {
    const bool is_name = is_host_name(host) || is_matchable_wildcard(host);
    if (is_wildcard_host(host) || (!is_numeric_host(host) && !is_name)) {
      return fail(ErrorCode::invalid_argument,
                  "\"" + host +
                      "\" is not the name or IP address of a machine; give --host NAME, "
                      "without a port, or a wildcard such as '*.example.org'");
    }
    if (!out.empty()) out += ',';
    out += (is_numeric_host(host) ? "IP:" : "DNS:") + host;
  }
  return out;
}

std::vector<std::string> certified_hosts(const X509* certificate) {
  const OpenSsl<GENERAL_NAMES> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> out;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* each = sk_GENERAL_NAME_value(names.get(), i);
    if (each->type == GEN_DNS) out.push_back(asn1_text(each->d.dNSName));
    if (each->type != GEN_IPADD) continue;
    const std::string bytes = asn1_text(each->d.iPAddress);
    if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) continue;
    std::array<char, INET6_ADDRSTRLEN> text{};
    inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), text.data(),
              INET6_ADDRSTRLEN);
    out.emplace_back(text.data());
  }
  return out;
}

}  // namespace

Result<std::string> make_private_key() {
  const OpenSsl<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  if (!key) return openssl_failure("cannot make a key");
  return to_pem([&key](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

Result<Authority> make_authority(const std::string& cluster, Validity validity) {
  const auto key_text = make_private_key();
  if (!key_text) return std::unexpected(key_text.error());
  const auto key = from_pem(*key_text, PEM_read_bio_PrivateKey);
  const CertificateDraft draft{
      .subject = {{NID_organizationName, cluster}, {NID_commonName, "Coterie authority"}},
      .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                     {NID_key_usage, "critical,keyCertSign,cRLSign"},
                     {NID_subject_key_identifier, "hash"}},
      .key = key.get(),
      .validity = validity};
  const auto certificate = sign_certificate(draft, nullptr, key.get());
  if (!certificate) return std::unexpected(certificate.error());
  return Authority{.certificate = *certificate, .key = *key_text};
}

Result<std::string> issue_certificate(const Authority& authority, const Holder& holder,
                                      Validity validity) {
  const auto facts = read_certificate(authority.certificate);
  if (!facts) return fail(facts.error().code, "the authority: " + facts.error().message);
  const auto issuer = from_pem(authority.certificate, PEM_read_bio_X509);
  const auto issuer_key = from_pem(authority.key, PEM_read_bio_PrivateKey);
  if (!issuer_key) return openssl_failure("cannot read the key of the authority");
  if (X509_check_private_key(issuer.get(), issuer_key.get()) != 1) {
    return openssl_failure("the key of the authority does not belong to its certificate");
  }
  const auto key = from_pem(holder.key, PEM_read_bio_PrivateKey);
  if (!key) return openssl_failure("cannot read the key of " + holder.name);
  const auto hosts = alternative_names(holder.hosts);
  if (!hosts) return std::unexpected(hosts.error());
  const bool is_node = holder.kind == Holder::Kind::node;
  CertificateDraft draft{
      .subject = {{NID_organizationName, facts->cluster},
                  {NID_organizationalUnitName, is_node ? "node" : "user"},
                  {NID_commonName, holder.name}},
      .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                     {NID_key_usage, "critical,digitalSignature"},
                     {NID_ext_key_usage, is_node ? "serverAuth,clientAuth" : "clientAuth"},
                     {NID_subject_key_identifier, "hash"},
                     {NID_authority_key_identifier, "keyid"}},
      .key = key.get(),
      .validity = {.from = validity.from, .until = std::min(validity.until, facts->until)}};
  if (!hosts->empty()) draft.extensions.emplace_back(NID_subject_alt_name, *hosts);
  return sign_certificate(draft, issuer.get(), issuer_key.get());
}

Result<CertificateFacts> read_certificate(const std::string& certificate) {
  const auto read = from_pem(certificate, PEM_read_bio_X509);
  std::tm until{};
  if (!read || ASN1_TIME_to_tm(X509_get0_notAfter(read.get()), &until) != 1) {
    return openssl_failure("cannot read the certificate");
  }
  const X509_NAME* subject = X509_get_subject_name(read.get());
  const int at = X509_NAME_get_index_by_NID(subject, NID_organizationName, -1);
  if (at < 0) return fail(ErrorCode::invalid_argument, "the certificate names no cluster in O");
  return CertificateFacts{
      .cluster = asn1_text(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))),
      .hosts = certified_hosts(read.get()),
      .until = timegm(&until)};
}

}  // namespace coterie::admin_tool
