#include "tools/backup/cipher.h"

#include <sodium.h>

#include <algorithm>
#include <array>

#include "base/check.h"

namespace coterie::backup {
namespace {

constexpr std::size_t salt_bytes = 16;
constexpr std::size_t nonce_bytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
static_assert(FileCipher::overhead_bytes ==
              nonce_bytes + crypto_aead_xchacha20poly1305_ietf_ABYTES);

const unsigned char* unsigned_view(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* unsigned_data(Bytes& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

Bytes fresh_bytes(std::size_t count) {
  check(sodium_init() >= 0, "libsodium starts");
  Bytes out(count, '\0');
  randombytes_buf(out.data(), out.size());
  return out;
}

}  // namespace

FileCipher::FileCipher(const SecretKey& secret) : FileCipher(secret, fresh_bytes(salt_bytes)) {}

FileCipher::FileCipher(const SecretKey& secret, BytesView salt) : label_(salt) {
  check(sodium_init() >= 0, "libsodium starts");
  const Bytes input = "coterie backup" + label_;
  std::array<unsigned char, sizeof(SecretKey) + label_bytes - salt_bytes> hash{};
  crypto_generichash(hash.data(), hash.size(), unsigned_view(input), input.size(), secret.data(),
                     secret.size());
  std::copy_n(hash.begin(), key_.size(), key_.begin());
  label_.append(reinterpret_cast<const char*>(hash.data()) + key_.size(), label_bytes - salt_bytes);
}

std::optional<FileCipher> FileCipher::of_label(const SecretKey& secret, BytesView label) {
  FileCipher cipher(secret, label.substr(0, salt_bytes));
  if (cipher.label_ != label) return std::nullopt;
  return cipher;
}

Bytes FileCipher::encrypt(BytesView plain, BytesView place) const {
  Bytes out = fresh_bytes(nonce_bytes);
  out.resize(plain.size() + overhead_bytes);
  crypto_aead_xchacha20poly1305_ietf_encrypt(
      unsigned_data(out) + nonce_bytes, nullptr, unsigned_view(plain), plain.size(),
      unsigned_view(place), place.size(), nullptr, unsigned_view(out), key_.data());
  return out;
}

std::optional<Bytes> FileCipher::decrypt(BytesView encrypted, BytesView place) const {
  if (encrypted.size() < overhead_bytes) return std::nullopt;
  Bytes out(encrypted.size() - overhead_bytes, '\0');
  const BytesView text = encrypted.substr(nonce_bytes);
  const int status = crypto_aead_xchacha20poly1305_ietf_decrypt(
      unsigned_data(out), nullptr, nullptr, unsigned_view(text), text.size(), unsigned_view(place),
      place.size(), unsigned_view(encrypted), key_.data());
  if (status != 0) return std::nullopt;
  return out;
}

}  // namespace coterie::backup
