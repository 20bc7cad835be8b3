#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace coterie::bench {

/// The resources that one or several processes have used so far.
struct ProcessUsage {
  double user_seconds = 0;
  double system_seconds = 0;
  /// The resident memory of the processes, excluding memory-mapped files.
  std::uint64_t resident_anon_bytes = 0;
  std::uint64_t resident_bytes = 0;
  /// Bytes that the processes have read with system calls (rchar in /proc/PID/io). For a server
  /// that maps its files into memory, these are only the bytes from sockets.
  std::uint64_t received_bytes = 0;

  [[nodiscard]] double cpu_seconds() const { return user_seconds + system_seconds; }
  void add(const ProcessUsage& other);
};

/// The contents of three files in /proc/PID; each field is named after its file. `io` is empty for
/// another user's process, in which case the I/O counters are reported as 0. parse_usage() returns
/// an error if `stat` is malformed.
struct UsageTexts {
  std::string_view stat;
  std::string_view status;
  std::string_view io;
};
[[nodiscard]] Result<ProcessUsage> parse_usage(const UsageTexts& texts, double ticks_a_second);

/// Returns the total resource usage of the processes in `pids`, or an error if one does not exist.
[[nodiscard]] Result<ProcessUsage> usage_of(const std::vector<int>& pids);

/// Returns the CPU seconds that this thread has used so far.
[[nodiscard]] double thread_cpu_seconds();

}  // namespace coterie::bench
