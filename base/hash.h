#pragma once

#include <xxhash.h>

#include <cstdint>

#include "base/bytes.h"

/// The same hash with the widest vector instructions that the CPU has, which is about three times
/// as fast for long input. Only some builds of xxHash have it; otherwise its address is null.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] XXH64_hash_t XXH3_64bits_withSeed_dispatch(const void* input, size_t size,
                                                                    XXH64_hash_t seed);

namespace coterie {

/// XXH3-64 with a seed, for placement, checksums and tree leaves. It gives no protection against
/// deliberate collisions.
[[nodiscard]] inline std::uint64_t hash64(BytesView bytes, std::uint64_t seed = 0) {
  if (bytes.size() > 240 && XXH3_64bits_withSeed_dispatch != nullptr) {
    return XXH3_64bits_withSeed_dispatch(bytes.data(), bytes.size(), seed);
  }
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace coterie
