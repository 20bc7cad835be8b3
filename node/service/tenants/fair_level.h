#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

namespace coterie::tenants {

/// Divides `capacity` by max-min fairness: small demands are met in full, and all others get the
/// same amount. Returns that amount. If all demands fit, returns what is left for the largest one.
/// For example, the demands 1, 8 and 20 share a capacity of 11 at the level 5.
[[nodiscard]] inline double fair_level(std::vector<double> demands, double capacity) {
  std::ranges::sort(demands);
  std::size_t left = std::max<std::size_t>(demands.size(), 1);
  for (const double demand : demands) {
    if (left == 1 || demand * static_cast<double>(left) >= capacity) break;
    capacity -= demand;
    --left;
  }
  return capacity / static_cast<double>(left);
}

}  // namespace coterie::tenants
