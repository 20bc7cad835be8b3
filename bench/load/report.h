#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/load/driver.h"
#include "bench/load/settings.h"
#include "bench/machine/machine.h"
#include "bench/machine/machine_load.h"
#include "bench/machine/probe.h"
#include "bench/machine/process_usage.h"

namespace coterie::bench {

/// The statistics for one second of a benchmark phase (load or run).
struct Second {
  double ended_s = 0;  // when this one-second interval ended, relative to the start of the phase
  double took_s = 0;
  bool is_warm_up = false;
  std::uint64_t answered = 0;
  std::uint64_t failed = 0;
  Duration p50{};
  Duration p99{};
  Duration p99_9{};

  [[nodiscard]] double rate() const {
    return took_s > 0 ? static_cast<double>(answered) / took_s : 0;
  }
};

struct PhaseReport {
  PhaseTally total;
  /// How long the measurement lasted, excluding the warm-up.
  double seconds = 0;
  std::vector<Second> each_second;
  /// The resource usage of the server processes during the measurement. Memory usage is sampled at
  /// the end.
  std::optional<ProcessUsage> servers;
  /// The bytes that all processes wrote to the machine's disks during the measurement. Known only
  /// if the servers' resource usage was measured too.
  std::uint64_t disk_bytes = 0;
  /// How much other programs disturbed the measurement. Known only if the servers' resource usage
  /// was measured too.
  std::optional<Disturbance> disturbance;
  /// The time from the beginning of the warm-up to the last answer.
  double seconds_in_all = 0;
  /// True if the phase ended early because of a signal.
  bool is_interrupted = false;

  /// Returns how many operations were answered per second.
  [[nodiscard]] double rate() const;
  /// Converts `cpu_seconds` to CPU seconds per million answered operations.
  [[nodiscard]] double per_million(double cpu_seconds) const;
  /// Returns `bytes` divided by the number of answered operations.
  [[nodiscard]] double per_operation(std::uint64_t bytes) const;
  /// Returns the CPU utilization of the benchmark's own threads, from 0 (always idle) to 1 (always
  /// busy). `threads` is the number of these threads.
  [[nodiscard]] double bench_busy(std::size_t threads) const;
};

struct Report {
  Settings settings;
  Machine machine;
  std::optional<PhaseReport> load;
  std::optional<PhaseReport> run;
};

/// If the benchmark's own threads are busy for more than this fraction of the time, the tool itself
/// may be the bottleneck of a closed-loop test.
inline constexpr double bench_busy_much = 0.85;

/// Formats one second's statistics as a progress line, without a trailing newline.
[[nodiscard]] std::string second_line(const Second& second);
/// Returns a human-readable summary.
[[nodiscard]] std::string text_of(const Report& report);
/// Returns the summary for programs: one JSON object with "format": 1. Later versions may add
/// fields, but do not change or remove any.
[[nodiscard]] std::string json_of(const Report& report);

/// Returns the results of `coterie-bench probe` as human-readable text.
[[nodiscard]] std::string text_of(const Probed& probed);
/// Returns the results of `coterie-bench probe` as JSON.
[[nodiscard]] std::string json_of(const Probed& probed);

}  // namespace coterie::bench
