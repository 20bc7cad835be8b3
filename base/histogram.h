#pragma once

#include <array>
#include <cstdint>

#include "base/instant.h"

namespace coterie {

/// Counts durations from 1 ns to 4 hours in log-linear bins, like HdrHistogram. A bin's width is at
/// most 1/32 of the durations that it counts. Memory use is constant, and merging histograms loses
/// no precision.
class Histogram {
 public:
  void add(Duration duration);
  void add(const Histogram& other);
  void clear() { *this = Histogram{}; }

  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// Returns a quantile of the durations. For example, at(0.5) is the median, and 99% of the
  /// durations are not longer than at(0.99). The result is at most 1/32 too high, and 0 if there
  /// are no durations.
  [[nodiscard]] Duration at(double quantile) const;
  [[nodiscard]] Duration mean() const;
  [[nodiscard]] Duration sum() const { return Duration{static_cast<std::int64_t>(sum_ns_)}; }
  /// Returns how many recorded durations are at most `bound`. Durations just below `bound` (within
  /// 1/32 of it) may not be counted.
  [[nodiscard]] std::uint64_t count_within(Duration bound) const;
  [[nodiscard]] Duration greatest() const { return greatest_; }

 private:
  static constexpr int linear_bits = 5;
  static constexpr std::size_t buckets = 40 * (1U << linear_bits);

  static std::size_t bucket_of(std::uint64_t ns);
  static std::uint64_t upper_end(std::size_t bucket);

  std::array<std::uint64_t, buckets> counts_{};
  std::uint64_t count_ = 0;
  std::uint64_t sum_ns_ = 0;
  Duration greatest_{0};
};

}  // namespace coterie
