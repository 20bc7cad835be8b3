#include "node/common/secret_files.h"

#include <utility>

#include "base/sealed_file.h"
#include "node/common/identity.h"
#include "storage/values/cipher.h"

namespace coterie {
namespace {

/// A plain file begins with its format, so older builds take this byte for a newer format.
constexpr char encrypted_file_mark = '\xff';
/// The checksum of this envelope tells damage from a wrong key.
constexpr SealedFile encrypted_file{.name = "an encrypted file in the data directory"};

}  // namespace

Bytes encrypt_secrets(std::span<const SecretKey> keys, const std::string& name, BytesView content) {
  if (keys.empty()) return Bytes(content);
  Bytes sealed;
  Cipher(keys.front(), fill_securely).seal(name, content, sealed);
  return encrypted_file_mark + encrypted_file.seal(sealed);
}

bool is_encrypted_file(BytesView stored) {
  return stored.starts_with(encrypted_file_mark);
}

Result<Bytes> decrypt_secrets(std::span<const SecretKey> keys, const std::string& name,
                              BytesView stored) {
  if (!is_encrypted_file(stored)) return Bytes(stored);
  const auto sealed = encrypted_file.unseal(stored.substr(1));
  if (!sealed) return std::unexpected(sealed.error());
  for (const SecretKey& key : keys) {
    if (Bytes plain; Cipher(key, fill_securely).open(name, *sealed, plain)) return plain;
  }
  return fail(ErrorCode::invalid_argument,
              "storage.key_file lacks the key of the file `" + name + "`");
}

Result<std::optional<Bytes>> read_secrets(FileSystem& files, std::span<const SecretKey> keys,
                                          const std::string& name) {
  auto stored = read_file(files, name);
  if (!stored || !*stored) return stored;
  auto content = decrypt_secrets(keys, name, **stored);
  if (!content) return std::unexpected(content.error());
  return *std::move(content);
}

}  // namespace coterie
