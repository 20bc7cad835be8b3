#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::bench {

/// How the machine's processors have spent their time since the machine started. All times are in
/// seconds, and are sums over all cores.
struct CpuTimes {
  double running = 0;  // time spent running processes: user, nice and system
  double stolen = 0;   // time that this virtual machine spent waiting for its host
  double all = 0;      // all time, including interrupts and idle time

  [[nodiscard]] CpuTimes since(const CpuTimes& before) const;
};

/// Parses the contents of /proc/stat. Returns an error if they are malformed.
[[nodiscard]] Result<CpuTimes> parse_cpu_times(std::string_view stat, double ticks_a_second);
[[nodiscard]] Result<CpuTimes> cpu_times();

/// Returns the total bytes written to this machine's disks since boot, or 0 if the directory
/// `blocks` lists no disk. The per-process counter (write_bytes in /proc/PID/io) is not suitable:
/// it counts whole blocks of the page cache, so writing one byte may count as 2 MiB.
[[nodiscard]] std::uint64_t disks_written_bytes(const std::string& blocks = "/sys/block");

/// How much other programs disturbed a measurement.
struct Disturbance {
  /// The number of cores that other processes kept busy, on average.
  double others_cores = 0;
  /// The fraction of CPU time that this virtual machine spent waiting for its host (steal time).
  double stolen_share = 0;

  /// Returns true if the load from other programs was low enough for the measurement to be trusted.
  [[nodiscard]] bool is_quiet() const;
};

/// Computes how much other programs disturbed a measurement that took `seconds`. `spent` is the
/// whole machine's CPU time during the measurement. The servers and the bench used `ours_seconds`
/// of it.
[[nodiscard]] Disturbance disturbance(const CpuTimes& spent, double ours_seconds, double seconds);

}  // namespace coterie::bench
