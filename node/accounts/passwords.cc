#include "node/accounts/passwords.h"

#include <sodium.h>

#include <array>

#include "base/check.h"
#include "base/limits/account_limits.h"

namespace coterie::accounts {
namespace {

void start_sodium() {
  check(sodium_init() >= 0, "libsodium starts");
}

Result<std::string> new_hash(const Bytes& password) {
  start_sodium();
  std::array<char, crypto_pwhash_argon2id_STRBYTES> text{};
  if (crypto_pwhash_argon2id_str(text.data(), password.data(), password.size(),
                                 limits::password_hash_passes, limits::password_hash_bytes) != 0) {
    return fail(ErrorCode::overloaded, "this node lacks the memory to hash a password");
  }
  return text.data();
}

}  // namespace

Result<std::string> hash_password(BytesView password, std::span<const std::string> known) {
  if (password.size() < limits::password_bytes_least || password.size() > limits::password_bytes) {
    return fail(ErrorCode::invalid_argument,
                "a password must have " + std::to_string(limits::password_bytes_least) + " to " +
                    std::to_string(limits::password_bytes) + " bytes");
  }
  std::string hash = known.empty() ? "" : matching_hash(password, known);
  if (!hash.empty()) return hash;
  return new_hash(Bytes(password));
}

std::string matching_hash(BytesView password, std::span<const std::string> hashes) {
  const Bytes text(password);  // an empty view may hold a null pointer, which libsodium forbids
  if (hashes.empty()) (void)new_hash(text);
  for (const std::string& hash : hashes) {
    if (crypto_pwhash_argon2id_str_verify(hash.c_str(), text.data(), text.size()) == 0) return hash;
  }
  return {};
}

bool is_password_hash(const std::string& text) {
  return crypto_pwhash_argon2id_str_needs_rehash(text.c_str(), limits::password_hash_passes,
                                                 limits::password_hash_bytes) == 0;
}

std::string random_secret() {
  start_sodium();
  std::array<unsigned char, 32> bits{};
  randombytes_buf(bits.data(), bits.size());
  std::array<char, 2 * 32 + 1> digits{};
  return sodium_bin2hex(digits.data(), digits.size(), bits.data(), bits.size());
}

Bytes fingerprint(BytesView text, const std::string& secret) {
  Bytes out(crypto_generichash_BYTES, '\0');
  const int status =
      crypto_generichash(reinterpret_cast<unsigned char*>(out.data()), out.size(),
                         reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                         reinterpret_cast<const unsigned char*>(secret.data()), secret.size());
  check(status == 0, "the secret has a length that libsodium takes");
  return out;
}

}  // namespace coterie::accounts
