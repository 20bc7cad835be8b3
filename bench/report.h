#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/driver.h"
#include "bench/machine.h"
#include "bench/machine_load.h"
#include "bench/probe.h"
#include "bench/process_usage.h"
#include "bench/settings.h"

namespace coterie::bench {

/// What happened in one second of a phase.
struct Second {
  double ended_s = 0;  // the end of this second, counted from the start of the phase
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
  /// How long the measurement lasted, without the warm-up.
  double seconds = 0;
  std::vector<Second> each_second;
  /// What the server processes used in the measured time. For memory, this is the amount at the
  /// end.
  std::optional<ProcessUsage> servers;
  /// Bytes that all processes wrote to the machine's disks in the measured time. Known only if
  /// `servers` is set.
  std::uint64_t disk_bytes = 0;
  /// How much other programs disturbed the measurement. Known only if `servers` is set.
  std::optional<Disturbance> disturbance;
  /// The time from the beginning of the warm-up to the last answer.
  double seconds_in_all = 0;
  /// True if the phase ended early because of a signal.
  bool is_interrupted = false;

  /// Returns how many operations were answered per second.
  [[nodiscard]] double rate() const;
  /// Returns the CPU time for a million answered operations, in seconds.
  [[nodiscard]] double per_million(double cpu_seconds) const;
  /// Returns the average number of bytes for an answered operation.
  [[nodiscard]] double per_operation(std::uint64_t bytes) const;
  /// Returns how busy the bench's own threads were: 0 if they only waited, and 1 if they were
  /// computing all the time. `threads` is their number.
  [[nodiscard]] double bench_busy(std::size_t threads) const;
};

struct Report {
  Settings settings;
  Machine machine;
  std::optional<PhaseReport> load;
  std::optional<PhaseReport> run;
};

/// If bench_busy() is higher than this, the bench itself may limit the rate of a closed loop.
inline constexpr double bench_busy_much = 0.85;

/// Returns the progress line of one second, without a line end.
[[nodiscard]] std::string second_line(const Second& second);
/// Returns the summary for people.
[[nodiscard]] std::string text_of(const Report& report);
/// Returns the summary for programs: one JSON object with "format": 1. Later versions may add
/// fields, but do not change or remove any.
[[nodiscard]] std::string json_of(const Report& report);

/// Returns the results of `coterie-bench probe` for people.
[[nodiscard]] std::string text_of(const Probed& probed);
/// Returns the results of `coterie-bench probe` as JSON.
[[nodiscard]] std::string json_of(const Probed& probed);

}  // namespace coterie::bench
