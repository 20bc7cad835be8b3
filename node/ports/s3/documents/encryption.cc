#include "node/ports/s3/documents/encryption.h"

#include <string>

namespace coterie::s3 {

Outcome<void> check_cipher(std::string_view name) {
  if (name == own_cipher) return {};
  return refusal(name.starts_with("aws:") ? Fault::not_implemented : Fault::invalid_argument,
                 "Coterie does not implement the encryption \"" + std::string(name) +
                     "\"; ask for AES256, which uses the nodes' own keys");
}

Outcome<void> check_encryption_rules(const Element& document) {
  const Element* rule = document.child("Rule");
  if (rule == nullptr || document.children.size() != 1) {
    return refusal(Fault::malformed_xml, "the encryption of a bucket needs exactly one Rule");
  }
  const Element* usual = rule->child("ApplyServerSideEncryptionByDefault");
  if (usual == nullptr) return {};
  if (auto fine = check_cipher(usual->text_of("SSEAlgorithm")); !fine) return fine;
  if (usual->text_of("KMSMasterKeyID").empty()) return {};
  return refusal(Fault::invalid_argument, "AES256 takes no KMSMasterKeyID");
}

Bytes default_encryption_rules() {
  XmlWriter xml("ServerSideEncryptionConfiguration");
  xml.open("Rule").open("ApplyServerSideEncryptionByDefault").add("SSEAlgorithm", own_cipher);
  return xml.close().add_flag("BucketKeyEnabled", false).finish();
}

}  // namespace coterie::s3
