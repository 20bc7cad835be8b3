#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::service {

/// Says whether clients should use this node.
enum class Standing : std::uint8_t {
  serving,
  starting,  ///< it has not met enough nodes yet, but none counts as lost
  stopping,  ///< it still serves, but not for long
  cut_off,   ///< it lacks the quorum for most keys
  bad_disk,  ///< one of its disks has failed or hangs
};

/// The buckets that a Standing is about.
enum class Audience : std::uint8_t { everybody, redis, files };

/// Each refusal for a known lack of a quorum has these words.
inline constexpr std::string_view no_quorum_words = "this node reaches too few";

[[nodiscard]] constexpr std::string_view text_of(Standing standing) {
  if (standing == Standing::serving) return "this node serves requests";
  if (standing == Standing::starting) return "this node is still looking for the other nodes";
  if (standing == Standing::stopping) return "this node is stopping; use another node";
  if (standing == Standing::bad_disk) {
    return "a disk of this node has failed or hangs; use another node";
  }
  return "this node reaches too few other nodes for a quorum; use another node";
}
static_assert(text_of(Standing::cut_off).starts_with(no_quorum_words));

}  // namespace coterie::service
