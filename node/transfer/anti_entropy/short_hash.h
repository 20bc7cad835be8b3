#pragma once

#include <cstdint>

namespace coterie::transfer {

/// Shortens a 64-bit hash to 32 bits (Dietzfelbinger's multiply-shift). `salt` selects the mapping.
/// Two different hashes collide for about one salt in 2^31, and each anti-entropy comparison uses a
/// new random salt. The results are part of the wire protocol (base/wire/NODE_MESSAGES.md).
[[nodiscard]] constexpr std::uint32_t short_hash32(std::uint64_t hash, std::uint64_t salt) {
  return static_cast<std::uint32_t>((hash * (salt | 1)) >> 32);
}

/// Shortens a hash to 16 bits. Two different hashes collide for about one salt in 2^15, so the
/// result of a comparison must be verified with the full hashes.
[[nodiscard]] constexpr std::uint16_t short_hash16(std::uint64_t hash, std::uint64_t salt) {
  return static_cast<std::uint16_t>(short_hash32(hash, salt) >> 16);
}

}  // namespace coterie::transfer
