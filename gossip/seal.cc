#include "gossip/seal.h"

#include <array>
#include <bit>

#include <sodium.h>

namespace coterie::gossip {

std::uint64_t siphash24(const SipKey& key, BytesView bytes) {
  static_assert(std::endian::native == std::endian::little, "SipHash reads little-endian words");
  const auto key_bytes = std::bit_cast<std::array<unsigned char, sizeof key>>(key);
  std::array<unsigned char, crypto_shorthash_siphash24_BYTES> tag{};
  crypto_shorthash_siphash24(tag.data(), reinterpret_cast<const unsigned char*>(bytes.data()),
                             bytes.size(), key_bytes.data());
  return std::bit_cast<std::uint64_t>(tag);
}

SipKey sip_key_from(BytesView secret) {
  if (secret.empty()) return {};
  return {.low = siphash24({.low = 1, .high = 0}, secret),
          .high = siphash24({.low = 2, .high = 0}, secret)};
}

std::optional<std::uint64_t> SipSeal::tag(std::uint8_t key_id, BytesView bytes) const {
  const auto key = keys_.find(key_id);
  if (key == keys_.end()) return std::nullopt;
  return siphash24(key->second, bytes);
}

}  // namespace coterie::gossip
