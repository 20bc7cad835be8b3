#pragma once

#include <chrono>
#include <cstdint>
#include <thread>

#include "base/limits/backup_limits.h"
#include "client/results.h"
#include "tools/repeat.h"

namespace coterie::backup {

/// Limits the bytes per second that a backup or a restore transfers.
class Pace {
 public:
  /// `bytes_a_second` is the maximum transfer rate, or 0 for no limit.
  explicit Pace(std::uint64_t bytes_a_second) : bytes_a_second_(bytes_a_second) {}

  void count(std::uint64_t bytes) {
    if (bytes_a_second_ != 0)
      ready_ += std::chrono::microseconds(bytes * 1'000'000 / bytes_a_second_);
  }
  /// Sleeps long enough to keep the bytes passed to count() within the rate limit. Idle time does
  /// not earn credit for a later burst.
  void wait() {
    std::this_thread::sleep_until(ready_);
    ready_ = std::chrono::steady_clock::now();
  }

 private:
  std::uint64_t bytes_a_second_;
  std::chrono::steady_clock::time_point ready_ = std::chrono::steady_clock::now();
};

/// Retries `attempt` until it succeeds or fails permanently, for at most limits::backup_patience.
template <class Attempt>
[[nodiscard]] auto patiently(const Attempt& attempt) {
  decltype(attempt()) result;
  tool::repeat_until({limits::backup_patience, std::chrono::milliseconds(200)}, [&] {
    result = attempt();
    return result || !client::may_retry(result.error());
  });
  return result;
}

}  // namespace coterie::backup
