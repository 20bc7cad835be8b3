#pragma once

#include <string_view>

// A test proves something only if it fails when the bug is there. So the code has deliberate bugs
// behind is_planted(), and the suite `planted` demands that a test finds each of them.

namespace coterie {

#ifdef COTERIE_PLANTED_BUGS

/// Only test programs set this, in tests/plant.cc. The product's programs cannot switch a bug on.
inline std::string_view planted_bug;

[[nodiscard]] inline bool is_planted(const char* bug) {
  return !planted_bug.empty() && planted_bug == bug;
}

#else

/// Without -Dplanted_bugs=true, the compiler removes the bugs.
[[nodiscard]] constexpr bool is_planted(const char*) {
  return false;
}

#endif

}  // namespace coterie
