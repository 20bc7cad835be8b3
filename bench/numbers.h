#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "base/instant.h"

namespace coterie::bench {

[[nodiscard]] inline double milliseconds(Duration duration) {
  return std::chrono::duration<double, std::milli>(duration).count();
}

/// Writes 1234567 as 1,234,567.
[[nodiscard]] std::string grouped(std::uint64_t number);
/// Rounds the number and groups its digits: 1234.6 becomes 1,235. Negative numbers become 0.
[[nodiscard]] std::string grouped(double number);

}  // namespace coterie::bench
