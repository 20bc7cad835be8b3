#include "storage/values/cipher.h"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <cstring>

#include "base/check.h"

namespace coterie {
namespace {

constexpr int cipher_tag_bytes = 16;

const unsigned char* octets(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

/// Encrypts or decrypts `in` to `out`, which has room for as many bytes.
bool run_cipher(EVP_CIPHER_CTX* state, const unsigned char* nonce, BytesView context, BytesView in,
                char* out) {
  int size = 0;
  return EVP_CipherInit_ex2(state, nullptr, nullptr, nonce, -1, nullptr) == 1 &&
         EVP_CipherUpdate(state, nullptr, &size, octets(context.data()),
                          static_cast<int>(context.size())) == 1 &&
         (in.empty() || EVP_CipherUpdate(state, reinterpret_cast<unsigned char*>(out), &size,
                                         octets(in.data()), static_cast<int>(in.size())) == 1);
}

bool finish_cipher(EVP_CIPHER_CTX* state) {
  unsigned char nothing = 0;
  int size = 0;
  return EVP_CipherFinal_ex(state, &nothing, &size) == 1;
}

}  // namespace

void fill_securely(std::span<unsigned char> bytes) {
  check(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1, "OpenSSL has random bytes");
}

void Cipher::FreeState::operator()(EVP_CIPHER_CTX* state) const {
  EVP_CIPHER_CTX_free(state);
}

Cipher::Cipher(const SecretKey& key, const FillRandom& fill)
    : sealing_(EVP_CIPHER_CTX_new()), opening_(EVP_CIPHER_CTX_new()) {
  const auto prepare = [&](const State& state, int seals) {
    return state != nullptr && EVP_CipherInit_ex2(state.get(), EVP_aes_256_gcm(), key.data(),
                                                  nullptr, seals, nullptr) == 1;
  };
  check(prepare(sealing_, 1) && prepare(opening_, 0), "OpenSSL has AES-256-GCM");
  fill(nonce_);
}

void Cipher::seal(BytesView context, BytesView plain, Bytes& out) {
  for (auto& digit : nonce_) {
    if (++digit != 0) break;
  }
  const std::size_t before = out.size();
  const std::size_t size = before + nonce_.size() + plain.size() + cipher_tag_bytes;
  out.resize_and_overwrite(size, [&](char* begin, std::size_t) {
    std::memcpy(begin + before, nonce_.data(), nonce_.size());
    char* text = begin + before + nonce_.size();
    check(run_cipher(sealing_.get(), nonce_.data(), context, plain, text) &&
              finish_cipher(sealing_.get()) &&
              EVP_CIPHER_CTX_ctrl(sealing_.get(), EVP_CTRL_AEAD_GET_TAG, cipher_tag_bytes,
                                  text + plain.size()) == 1,
          "OpenSSL encrypts");
    return size;
  });
}

bool Cipher::open(BytesView context, BytesView sealed, Bytes& out) {
  out.clear();
  if (sealed.size() < nonce_.size() + cipher_tag_bytes) return false;
  const auto text = sealed.substr(nonce_.size(), sealed.size() - nonce_.size() - cipher_tag_bytes);
  std::array<char, cipher_tag_bytes> tag{};
  sealed.copy(tag.data(), tag.size(), sealed.size() - tag.size());
  bool is_true = false;
  out.resize_and_overwrite(text.size(), [&](char* begin, std::size_t) {
    is_true = run_cipher(opening_.get(), octets(sealed.data()), context, text, begin) &&
              EVP_CIPHER_CTX_ctrl(opening_.get(), EVP_CTRL_AEAD_SET_TAG, cipher_tag_bytes,
                                  tag.data()) == 1 &&
              finish_cipher(opening_.get());
    return is_true ? text.size() : 0;
  });
  return is_true;
}

}  // namespace coterie
