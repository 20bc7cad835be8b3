#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace coterie {

/// A secret key of 128 bits.
struct SipKey {
  std::uint64_t low = 0;
  std::uint64_t high = 0;

  bool operator==(const SipKey&) const = default;
};

/// SipHash-2-4 (Aumasson and Bernstein 2012). Returns a 64-bit tag that cannot be computed without
/// the key. Gossip uses the tag to reject packets from outside the cluster. It provides neither
/// encryption nor replay protection.
[[nodiscard]] std::uint64_t siphash24(const SipKey& key, BytesView bytes);

/// Makes a key from a configured secret of any length. An empty secret gives the all-zero key.
[[nodiscard]] SipKey sip_key_from(BytesView secret);

}  // namespace coterie
