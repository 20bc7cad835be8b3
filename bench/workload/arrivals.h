#pragma once

#include <cstdint>

#include "base/instant.h"
#include "base/random.h"

namespace coterie::bench {

/// The start times of the operations in an open-loop benchmark. Each operation starts on schedule,
/// even if earlier ones have not finished.
class Arrivals {
 public:
  enum class Process : std::uint8_t {
    poisson,  // requests arrive at random intervals, as if from many independent users
    fixed,    // requests arrive at regular intervals
  };

  /// Schedules the first operation at `from`. `rate` is the average number of operations per
  /// second, and must be above 0.
  Arrivals(Process process, double rate, Instant from, Random random);

  [[nodiscard]] Instant next() const { return next_; }
  void advance();

 private:
  Process process_;
  double gap_ns_;
  Instant from_;
  double elapsed_ns_ = 0;
  Random random_;
  Instant next_;
};

}  // namespace coterie::bench
