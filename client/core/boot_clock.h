#pragma once

#include <chrono>
#include <ctime>

#include "base/instant.h"

namespace coterie::client {

/// Returns the time since the machine booted. Unlike CLOCK_MONOTONIC, this clock keeps counting
/// while the machine is suspended.
[[nodiscard]] inline Instant time_since_boot() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
}

}  // namespace coterie::client
