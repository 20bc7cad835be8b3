#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "bench/load/report.h"
#include "bench/load/settings.h"
#include "bench/machine/machine.h"

namespace coterie::bench {

struct SweepSettings {
  /// The load: connections, records, value sizes and the mix of reads and writes. Its seed
  /// addresses are used only if the bench measures a running cluster, that is, if `system` is
  /// empty.
  Settings load;
  /// The system to start and measure. If empty, the bench measures the running cluster at the seed
  /// addresses.
  std::string system;
  /// The fixed rates at which latency is measured, as fractions of the peak throughput.
  std::vector<double> shares{0.25, 0.5, 0.75, 0.9};
  std::string directory;
  std::string node;
  std::size_t shards = 1;
  std::string label;
  std::string html_file;
};

/// The result of a closed-loop test with `pipeline` operations in flight on each connection.
struct RampStep {
  std::size_t pipeline = 1;
  PhaseReport phase;
};

/// The result of a test that starts operations at a fixed rate. `share` is that rate as a fraction
/// of the peak throughput.
struct LoadStep {
  double share = 0;
  double rate = 0;  // the target rate, in operations per second
  PhaseReport phase;
};

struct Sweep {
  SweepSettings settings;
  Machine machine;
  std::uint64_t records = 0;
  std::vector<RampStep> ramp;
  /// The highest throughput of the tests in `ramp`, in operations per second.
  double peak = 0;
  std::vector<LoadStep> loads;
  bool is_interrupted = false;
};

/// Returns true if it is worth trying a deeper pipeline, and false if the last two steps did not
/// increase the throughput. `rates` has the throughput at each pipeline depth tried so far.
[[nodiscard]] bool is_rising(const std::vector<double>& rates);

/// Measures a system's peak throughput, and its latency below that peak. Loads the records, then
/// keeps more and more operations in flight to find the peak. Then measures latency at fixed rates,
/// such as half of the peak. Blocks until done. Fails if run() fails, or if the system is unknown
/// or not installed.
[[nodiscard]] Result<Sweep> sweep(const SweepSettings& settings,
                                  const std::function<void(const std::string&)>& on_step,
                                  const std::atomic<bool>& interrupted);

[[nodiscard]] std::string text_of(const Sweep& sweep);
[[nodiscard]] std::string json_of(const Sweep& sweep);
[[nodiscard]] std::string html_of(const Sweep& sweep);

}  // namespace coterie::bench
