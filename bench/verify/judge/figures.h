#pragma once

#include <cstdint>
#include <vector>

#include "bench/verify/judge/history.h"

/// What the clients have noticed of faults: pauses, latencies and errors.
namespace coterie::bench::verify {

struct Spread {
  Micros median = 0;
  Micros p99 = 0;
  Micros most = 0;
};
[[nodiscard]] Spread spread_of(std::vector<Micros> times);

/// A time in which the clients of a workload have tried, and no request has succeeded.
struct Pause {
  Micros length = 0;
  Workload workload = Workload::siblings;
};

struct Pauses {
  Pause longest{};
  /// For each fault, the longest pause that begins or goes on while the fault lasts.
  std::vector<Pause> of_faults{};
};
[[nodiscard]] Pauses pauses_of(const History& history);

/// The requests that have ended in one interval.
struct Interval {
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;
  Spread latency{};  ///< of those that have succeeded
};

struct Timeline {
  Micros step = 0;
  std::vector<Interval> intervals{};
};
[[nodiscard]] Timeline timeline_of(const History& history);

}  // namespace coterie::bench::verify
