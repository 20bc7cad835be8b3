#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/instant.h"
#include "base/limits.h"

namespace coterie::wire {

/// Returns the time to live that goes with Put::expires_ms, for nodes that do not know that field.
/// It is never 0, which would mean the bucket's default.
[[nodiscard]] inline std::chrono::milliseconds time_to_live_until(std::uint64_t expires_ms,
                                                                  WallTime now) {
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  const auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
  const std::uint64_t left = expires_ms > now_ms ? std::min(expires_ms - now_ms, most) : 1;
  return std::chrono::milliseconds(static_cast<std::int64_t>(left));
}

}  // namespace coterie::wire
