#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "bench/compare/systems.h"
#include "bench/load/report.h"
#include "bench/load/settings.h"
#include "bench/machine/machine.h"
#include "bench/machine/probe.h"

namespace coterie::bench {

struct CompareSettings {
  /// The workload that every system gets: connections, records, value sizes and durations.
  Settings load;
  std::string systems = "all";
  std::size_t rounds = 3;
  std::vector<std::size_t> pipelines{1, 16};
  std::chrono::milliseconds probe_duration{1000};
  /// True if the last round also measures write throughput at several connection counts.
  bool has_curve = true;
  std::string directory;
  std::string node;
  std::size_t shards = 1;
  /// A user-supplied label that is printed with the results.
  std::string label;
  std::string json_file;
  std::string html_file;
  std::string result_file;
};

enum class Work : std::uint8_t { write, read };
[[nodiscard]] std::string_view name(Work work);

/// The result of measuring one system with one workload in one benchmark round.
struct Cell {
  std::string system;
  Work work = Work::write;
  std::size_t pipeline = 1;
  std::size_t round = 0;
  std::uint64_t records = 0;
  PhaseReport phase;
};

/// A system's write throughput and latency at a given connection count, with one request in flight
/// per connection.
struct CurvePoint {
  std::string system;
  std::size_t connections = 0;
  double rate = 0;
  Duration p50{};
  Duration p99{};
  bool is_quiet = false;
};

/// The raw speed of the machine in one benchmark round, measured without the systems under test.
struct RoundProbes {
  // The speed of plain round trips between two threads over loopback TCP, keyed by the number of
  // messages in flight.
  std::map<std::size_t, ProbeResult> echo;
  ProbeResult sync;
};

struct Skipped {
  std::string system;
  std::string reason;
};

struct Comparison {
  CompareSettings settings;
  Machine machine;
  std::vector<System> systems;  // the systems that can be started on this machine
  std::vector<Skipped> skipped;
  /// Systems that failed to start, and measurements that failed. For a failed measurement, the
  /// `system` field identifies it in full, as in "round 2, etcd, read, pipeline 16".
  std::vector<Skipped> failures;
  std::vector<RoundProbes> probes;
  std::vector<Cell> cells;
  std::vector<CurvePoint> curve;
  /// The load from other programs on the machine before the first system under test was started.
  Disturbance before;
  bool is_interrupted = false;
};

/// Measures every system in every round. Each round begins with a different system. Blocks until
/// everything is measured or `interrupted` is true. Returns an error if a system is unknown, if
/// none of the systems can be started on this machine, or if the probes of the machine fail.
[[nodiscard]] Result<Comparison> compare(const CompareSettings& settings,
                                         const std::function<void(const std::string&)>& on_step,
                                         const std::atomic<bool>& interrupted);

/// Formats the comparison as a human-readable table.
[[nodiscard]] std::string text_of(const Comparison& comparison);
/// Returns everything that was measured, as JSON.
[[nodiscard]] std::string json_of(const Comparison& comparison);
/// Returns a JSON summary that is small enough to keep in bench/results. It describes the machine
/// and has one line per system and workload.
[[nodiscard]] std::string result_of(const Comparison& comparison);
/// Returns an HTML page with plots.
[[nodiscard]] std::string html_of(const Comparison& comparison);

}  // namespace coterie::bench
