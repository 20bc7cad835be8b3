#pragma once

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

namespace coterie::admin_tool::doctor {

/// Returns the middle value, or the greater of two middle values. `values` must not be empty.
[[nodiscard]] inline double median_of(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

/// Formats a fraction as a percentage, for example 0.42 as "42 %".
[[nodiscard]] inline std::string percent_of(double share) {
  return std::to_string(std::lround(share * 100)) + " %";
}

}  // namespace coterie::admin_tool::doctor
