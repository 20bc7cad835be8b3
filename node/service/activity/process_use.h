#pragma once

#include <cstdint>
#include <string>

namespace coterie::activity {

/// The resources that this process uses, and their limits. A value is 0 if the operating system
/// does not report it.
struct ProcessUse {
  double cpu_seconds = 0;
  double cores = 0;  ///< the number of usable CPU cores; fractional under some cgroup limits
  std::uint64_t threads = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t virtual_limit_bytes = 0;
  std::uint64_t anonymous_bytes = 0;     ///< resident memory, excluding cached file pages
  std::uint64_t memory_limit_bytes = 0;  ///< the cgroup's limit, or the machine's memory
  std::uint64_t major_faults = 0;
  std::uint64_t disk_read_bytes = 0;
  std::uint64_t disk_written_bytes = 0;
};

/// Measures this process's resource usage. `root` is the directory that contains proc/ and sys/;
/// only tests override it.
[[nodiscard]] ProcessUse measure_process(const std::string& root = "");

}  // namespace coterie::activity
