#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "base/packing/key_file.h"

struct evp_cipher_ctx_st;

namespace coterie {

/// Fills its argument with random bytes.
using FillRandom = std::function<void(std::span<unsigned char>)>;
/// The FillRandom of a real node. Nobody can guess its bytes.
void fill_securely(std::span<unsigned char> bytes);

/// AES-256-GCM with one key, for one thread at a time. A sealed text is: nonce, ciphertext, tag.
///
/// Two texts must never share a nonce. Each object begins at a random one of the 2^96 nonces and
/// counts up, so that holds even if a data directory is copied or goes back in time.
class Cipher {
 public:
  Cipher(const SecretKey& key, const FillRandom& fill);

  /// Appends the sealed form of `plain` to `out`. The tag also covers `context`.
  void seal(BytesView context, BytesView plain, Bytes& out);
  /// Replaces `out` by the plain text. Returns false if the key, the context or any byte differs.
  [[nodiscard]] bool open(BytesView context, BytesView sealed, Bytes& out);

 private:
  struct FreeState {
    void operator()(evp_cipher_ctx_st* state) const;
  };
  using State = std::unique_ptr<evp_cipher_ctx_st, FreeState>;

  State sealing_;
  State opening_;
  std::array<unsigned char, 12> nonce_{};
};

}  // namespace coterie
