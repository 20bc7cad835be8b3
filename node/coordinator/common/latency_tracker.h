#pragma once

#include <array>
#include <cstdint>

#include "base/instant.h"

namespace coterie::coordinator {

/// Estimates the 95th percentile of recent latencies, with an error of at most a sixth. It uses a
/// histogram with eight steps for each doubling of the latency. All counts are halved from time to
/// time, so the estimate follows the last few thousand samples.
class LatencyTracker {
 public:
  void add(Duration latency);
  /// Returns the estimated 95th percentile of recent latencies. Until there are enough samples,
  /// returns the fixed guess `unknown`.
  [[nodiscard]] Duration p95() const { return p95_; }

  static constexpr Duration unknown = std::chrono::milliseconds(20);

 private:
  static constexpr std::uint32_t steps_an_octave = 8;
  static constexpr std::uint32_t samples_most = 4096;
  // The percentile is recomputed each time this many new samples have arrived.
  static constexpr std::uint32_t samples_between = 64;

  void work_out();

  std::array<std::uint32_t, 27 * steps_an_octave> counts_{};
  std::uint32_t total_ = 0;
  std::uint32_t since_ = 0;
  Duration p95_ = unknown;
};

/// Limits hedged reads, in which the coordinator asks an extra owner because another is slow. One
/// read in twenty may be hedged, with bursts of up to ten.
class HedgeBudget {
 public:
  void earn() { twentieths_ = twentieths_ < most ? twentieths_ + 1 : most; }
  [[nodiscard]] bool spend() {
    if (twentieths_ < price) return false;
    twentieths_ -= price;
    return true;
  }

 private:
  static constexpr std::uint32_t price = 20;
  static constexpr std::uint32_t most = 10 * price;
  std::uint32_t twentieths_ = 0;
};

}  // namespace coterie::coordinator
