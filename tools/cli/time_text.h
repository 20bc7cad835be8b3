#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::tool {

/// Reads a time such as 500ms, 1.5s, 10m, 1h or 7d. If the text has no unit, `unit` is used. Error:
/// `invalid_argument` if the text is not a time, or if the time is longer than
/// limits::time_to_live_most.
[[nodiscard]] Result<std::chrono::milliseconds> parse_time(std::string_view text,
                                                           std::chrono::milliseconds unit);

/// Formats a duration in the largest unit that gives a whole number: "1500ms", "90s", "1h".
[[nodiscard]] std::string time_text(std::chrono::milliseconds time);

/// Returns true if `text` is a nonzero number without a time unit.
[[nodiscard]] bool is_bare_number(std::string_view text);

}  // namespace coterie::tool
