#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "base/error.h"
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

/// Refuses an expiry that can only be meant in seconds: as such, it lies after 2001, but as
/// milliseconds it lies before 1974, and would erase the value. Errors: invalid_argument.
[[nodiscard]] inline Result<void> check_expiry_unit(std::uint64_t expires_ms) {
  if (expires_ms < 1'000'000'000 || expires_ms >= 100'000'000'000) return {};
  const std::string number = std::to_string(expires_ms);
  return fail(ErrorCode::invalid_argument,
              "the expiry " + number +
                  " looks like seconds, but it must be milliseconds since 1970; write " + number +
                  "000");
}

}  // namespace coterie::wire
