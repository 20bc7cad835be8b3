#include "base/env/tls/pem_content.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/x509.h>

namespace coterie {
namespace {

template <class T>
bool is_der_of(BytesView content, T* (*parse)(T**, const unsigned char**, long),
               void (*release)(T*)) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(content.data());
  T* parsed = parse(nullptr, &bytes, static_cast<long>(content.size()));
  const bool is_it = parsed != nullptr;
  release(parsed);
  ERR_clear_error();
  return is_it;
}

std::string describe_other_than_pem(BytesView content) {
  if (content.find_first_not_of(" \r\n") == BytesView::npos) return "it is empty";
  if (is_der_of(content, d2i_X509, X509_free)) {
    return "it holds a certificate as DER; convert it with: openssl x509 -inform DER";
  }
  if (is_der_of(content, d2i_AutoPrivateKey, EVP_PKEY_free)) {
    return "it holds a private key as DER; convert it with: openssl pkey -inform DER";
  }
  if (is_der_of(content, d2i_X509_SIG, X509_SIG_free)) {
    return "it holds an encrypted key as DER; convert it with: openssl pkey -inform DER";
  }
  if (is_der_of(content, d2i_PKCS12, PKCS12_free)) {
    return "it is a PKCS12 archive; unpack it with: openssl pkcs12 -noenc";
  }
  if (content.starts_with("LS0tLS1CRUdJT")) return "it is base64; decode it with: base64 -d";
  if (content.starts_with("\xff\xfe")) return "it is UTF-16; save it as UTF-8";
  return "it has no line that begins with -----BEGIN";
}

std::optional<std::string> describe_misfit(BytesView content, bool wants_key) {
  const std::size_t last = content.rfind("-----BEGIN ");
  if (last == BytesView::npos) return describe_other_than_pem(content);
  if (!content.substr(last).contains("-----END ")) return "its end is missing";
  const bool has_key = content.contains("PRIVATE KEY-----");
  const bool has_certificate = content.contains("CERTIFICATE-----");
  if (wants_key && (content.contains("ENCRYPTED PRIVATE") || content.contains(",ENCRYPTED"))) {
    return "it is encrypted; remove the pass phrase with: openssl pkey";
  }
  if (wants_key ? has_key : has_certificate) return std::nullopt;
  if (has_key) return "it holds a private key; the two files may be swapped";
  if (has_certificate) return "it holds a certificate; the two files may be swapped";
  if (content.contains("REQUEST-----")) return "it holds a signing request (CSR)";
  if (content.contains("PUBLIC KEY-----")) return "it holds a public key";
  if (content.contains("PKCS7-----")) {
    return "it is a PKCS7 bundle; unpack it with: openssl pkcs7 -print_certs";
  }
  return "it holds something else";
}

}  // namespace

std::optional<std::string> pem_misfit(BytesView content, PemKind wanted) {
  const bool wants_key = wanted == PemKind::private_key;
  const auto found = describe_misfit(content, wants_key);
  if (!found) return std::nullopt;
  return std::string(wants_key ? "must hold a private key" : "must hold certificates") +
         " as PEM, but " + *found;
}

}  // namespace coterie
