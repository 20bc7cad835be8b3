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

/// Returns a warning if an expiry seems to have a wrong unit, or else an empty text. It covers the
/// numbers that check_expiry_unit() accepts.
[[nodiscard]] inline std::string expiry_warning(std::uint64_t expires_ms) {
  if (expires_ms > 1 && expires_ms < 1'000'000'000) {
    return "the expiry counts milliseconds since 1970, so the value has expired at once; for a "
           "duration, give a time to live instead";
  }
  // In these units, the number is a time between 2001 and 2096.
  for (const std::uint64_t finer : {1'000U, 1'000'000U}) {
    if (expires_ms / finer < 1'000'000'000'000 || expires_ms / finer >= 4'000'000'000'000) continue;
    return "the expiry must be milliseconds since 1970, so the value now lives for a century; "
           "divide the number by " +
           std::to_string(finer);
  }
  return {};
}

/// Returns a warning if a time to live is about the time since 1970, or else an empty text.
[[nodiscard]] inline std::string time_to_live_warning(std::chrono::milliseconds time_to_live,
                                                      WallTime now) {
  const auto ahead = time_to_live - now.time_since_epoch();
  if (ahead < -std::chrono::days(1) || ahead > std::chrono::years(2)) return {};
  return "the time to live is over 50 years and looks like a time since 1970, but it counts from "
         "now; subtract the present time";
}

}  // namespace coterie::wire
