#pragma once

#include <cstdint>
#include <string>

namespace coterie {

/// The lowest limits of a process's cgroup and its visible ancestors. 0 means that there is none.
struct CgroupLimits {
  double cores = 0;
  std::uint64_t memory_bytes = 0;
};

/// Reads cgroups of version 1 and 2. `root` is the directory that contains proc/ and sys/; only
/// tests override it.
[[nodiscard]] CgroupLimits cgroup_limits(const std::string& root = "");

}  // namespace coterie
