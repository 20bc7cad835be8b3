#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "bench/machine.h"
#include "bench/report.h"
#include "bench/settings.h"

namespace coterie::bench {

struct SweepSettings {
  /// The load: connections, records, value sizes and the mix of reads and writes. The seeds are
  /// used only if `system` is empty.
  Settings load;
  /// The system to start. If it is empty, the cluster at the seeds is measured.
  std::string system;
  /// The fixed rates at which latency is measured, as fractions of the highest rate.
  std::vector<double> shares{0.25, 0.5, 0.75, 0.9};
  std::string directory;
  std::string node;
  std::size_t shards = 1;
  std::string label;
  std::string html_file;
};

/// The result of a closed loop with `pipeline` operations in progress on each connection.
struct RampStep {
  std::size_t pipeline = 1;
  PhaseReport phase;
};

/// The result of an open loop that runs at a fraction of the highest rate.
struct LoadStep {
  double share = 0;
  double rate = 0;  // the rate at which operations were due
  PhaseReport phase;
};

struct Sweep {
  SweepSettings settings;
  Machine machine;
  std::uint64_t records = 0;
  std::vector<RampStep> ramp;
  /// The highest rate that any closed loop has reached, in operations per second.
  double peak = 0;
  std::vector<LoadStep> loads;
  bool is_interrupted = false;
};

/// `rates` are the rates of closed loops with more and more operations in progress. Returns true if
/// it is worth trying even more operations. Returns false if the last two steps have not raised the
/// rate.
[[nodiscard]] bool is_rising(const std::vector<double>& rates);

/// Loads the records, and finds the highest rate by running closed loops with growing pipelines.
/// Then measures latency with open loops at fractions of that rate. Blocks until it is done.
/// Returns the errors of run(), and an error if the system is unknown or not installed.
[[nodiscard]] Result<Sweep> sweep(const SweepSettings& settings,
                                  const std::function<void(const std::string&)>& on_step,
                                  const std::atomic<bool>& interrupted);

[[nodiscard]] std::string text_of(const Sweep& sweep);
[[nodiscard]] std::string json_of(const Sweep& sweep);
[[nodiscard]] std::string html_of(const Sweep& sweep);

}  // namespace coterie::bench
