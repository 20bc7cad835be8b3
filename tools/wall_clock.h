#pragma once

#include <cstdint>

#include "base/env/posix/system.h"

namespace coterie::tool {

/// Returns the milliseconds since 1970.
[[nodiscard]] inline std::int64_t wall_clock_ms() {
  return SystemClock().wall_now().time_since_epoch().count();
}

}  // namespace coterie::tool
