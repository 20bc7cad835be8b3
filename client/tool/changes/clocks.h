#pragma once

#include <chrono>
#include <cstdint>

namespace coterie::tool {

using Steady = std::chrono::steady_clock;

/// Returns the milliseconds since 1970.
[[nodiscard]] inline std::int64_t wall_clock_ms() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since).count();
}

}  // namespace coterie::tool
