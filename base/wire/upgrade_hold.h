#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/wire/feature_bits.h"

/// An operator can keep the way back to an earlier release open (`cluster.hold_upgrade`). The node
/// then sends one more bit with its features, and the cluster begins to use no later feature.
namespace coterie::wire {

struct Release {
  std::string_view version;
  std::uint64_t hold_bit = 0;  ///< no feature may have this bit
  std::uint64_t last_feature = 0;

  /// A later feature always has a higher bit.
  [[nodiscard]] constexpr std::uint64_t features() const { return last_feature * 2 - 1; }
};

/// The releases at which an upgrade can be held, the oldest first.
inline constexpr auto held_releases = std::to_array<Release>({
    {"0.2.0", 2, sites_feature},
    {"0.3.0", 4, file_versions_feature},
    {"0.4.0", 8, file_checksums_feature},
});

/// Returns the bits that a node sends. An empty `held_version` holds nothing back.
[[nodiscard]] constexpr std::uint64_t announced_features(std::string_view held_version) {
  for (const Release& release : held_releases) {
    if (release.version == held_version) return own_features | release.hold_bit;
  }
  return own_features;
}

/// Returns the release at which a node with these bits holds the cluster, or null.
[[nodiscard]] constexpr const Release* held_release(std::uint64_t bits) {
  for (const Release& release : held_releases) {
    if ((bits & release.hold_bit) != 0) return &release;
  }
  return nullptr;
}

/// Returns the features that a node with these bits knows.
[[nodiscard]] constexpr std::uint64_t known_features(std::uint64_t bits) {
  const Release* held = held_release(bits);
  return held == nullptr ? bits : bits & ~held->hold_bit;
}

/// Returns the features that a node with these bits knows and does not hold back.
[[nodiscard]] constexpr std::uint64_t usable_features(std::uint64_t bits) {
  const Release* held = held_release(bits);
  return held == nullptr ? bits : bits & held->features();
}

static_assert(held_release(own_features) == nullptr);

}  // namespace coterie::wire
