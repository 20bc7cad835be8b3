#pragma once

#include <cstdint>
#include <string>

namespace coterie::activity {

/// The resources that this process uses, and their limits. A value is 0 if the system does not
/// tell it.
struct ProcessUse {
  double cpu_seconds = 0;
  double cores = 0;  ///< the cores that the process may use; a cgroup may allow a part of one
  std::uint64_t threads = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t virtual_limit_bytes = 0;
  std::uint64_t anonymous_bytes = 0;     ///< resident memory without the cached pages of files
  std::uint64_t memory_limit_bytes = 0;  ///< the cgroup's limit, or the machine's memory
  std::uint64_t major_faults = 0;
  std::uint64_t disk_read_bytes = 0;
  std::uint64_t disk_written_bytes = 0;
};

/// `root` is the directory that holds proc/ and sys/. Only tests name one.
[[nodiscard]] ProcessUse measure_process(const std::string& root = "");

}  // namespace coterie::activity
