#pragma once

#include <optional>
#include <string>
#include <vector>

#include "bench/compare/compare.h"

namespace coterie::bench {

/// The median, minimum and maximum of one measurement across the benchmark rounds.
struct Spread {
  double median = 0;
  double least = 0;
  double most = 0;
};

/// Returns the median, the lowest and the highest of these values. There must be at least one
/// value.
[[nodiscard]] Spread spread_of(std::vector<double> figures);

/// One system's results for one workload. Rounds disturbed by other programs are excluded, unless
/// all rounds were disturbed. The counts and `bench_busy` always cover all rounds.
struct SummaryRow {
  std::string system;
  Work work = Work::write;
  std::size_t pipeline = 1;
  std::uint64_t records = 0;
  std::size_t rounds = 0;  // the number of rounds in which the system was measured
  // The number of rounds in which other programs did not disturb the measurement.
  std::size_t quiet = 0;
  Spread rate;
  /// This system's request rate divided by that of the reference system (Redis) in the same round.
  /// Empty if the reference system was not measured.
  std::optional<Spread> ratio;
  /// The request rate relative to an echo test in the same round, in which two threads exchange
  /// small messages (probe_echo()).
  Spread of_echo;
  /// The median latency divided by the median time that one write and fdatasync took in the same
  /// round (probe_sync()).
  Spread p50_of_sync;
  Spread cpu_us;  // CPU time per request, summed over all server processes
  Spread p50_ms;
  Spread p99_ms;
  Spread p99_9_ms;
  double memory_mib = 0;  // total memory of all server processes (median across rounds)
  // The utilization of the benchmark's own threads in the busiest round, from 0 to 1.
  double bench_busy = 0;
  std::uint64_t failed = 0;
  std::uint64_t missing = 0;

  [[nodiscard]] bool is_quiet() const { return quiet > 0; }
};

/// The reference system: the other systems' request rates are reported relative to this one.
inline constexpr std::string_view baseline = "redis";

[[nodiscard]] std::vector<SummaryRow> summary_of(const Comparison& comparison);

/// A table row that compares the write performance of two systems with similar durability
/// guarantees.
struct PairRow {
  std::string system;
  std::string other;
  std::size_t pipeline = 1;
  Spread ratio;  // the write rate of `system` divided by that of `other` in the same round
};
[[nodiscard]] std::vector<PairRow> pairs_of(const Comparison& comparison);

/// Formats a range of value sizes, such as "100" or "50 to 100".
[[nodiscard]] std::string sizes_of(const ValueSizes& values);

}  // namespace coterie::bench
