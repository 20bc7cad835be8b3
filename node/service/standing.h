#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::service {

/// Says whether clients should use this node.
enum class Standing : std::uint8_t {
  serving,
  stopping,  ///< it still serves, but not for long
  cut_off,   ///< it lacks the quorum for most keys
};

/// The buckets that a Standing is about.
enum class Audience : std::uint8_t { everybody, redis, files };

[[nodiscard]] constexpr std::string_view text_of(Standing standing) {
  if (standing == Standing::serving) return "this node serves requests";
  return standing == Standing::stopping
             ? "this node is stopping; use another node"
             : "this node reaches too few other nodes for a quorum; use another node";
}

}  // namespace coterie::service
