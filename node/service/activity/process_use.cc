#include "node/service/activity/process_use.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <string_view>

#include "base/env/posix/system.h"
#include "node/common/cgroup.h"

namespace coterie::activity {
namespace {

std::string kernel_text(const std::string& path) {
  std::ifstream file(path);
  std::string text;
  std::getline(file, text, '\0');
  return text;
}

/// Returns the number after the first `label` in `text`, or 0 if there is none.
std::uint64_t number_after(const std::string& text, std::string_view label) {
  const auto at = text.find(label);
  if (at == std::string::npos) return 0;
  return std::strtoull(text.c_str() + at + label.size(), nullptr, 10);
}

}  // namespace

ProcessUse measure_process(const std::string& root) {
  ProcessUse use;
  if (rusage usage{}; ::getrusage(RUSAGE_SELF, &usage) == 0) {
    constexpr std::uint64_t block_bytes = 512;
    use.cpu_seconds = static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                      static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
    use.major_faults = static_cast<std::uint64_t>(usage.ru_majflt);
    use.disk_read_bytes = static_cast<std::uint64_t>(usage.ru_inblock) * block_bytes;
    use.disk_written_bytes = static_cast<std::uint64_t>(usage.ru_oublock) * block_bytes;
  }
  if (rlimit limit{}; ::getrlimit(RLIMIT_AS, &limit) == 0) use.virtual_limit_bytes = limit.rlim_cur;
  const std::string status = kernel_text(root + "/proc/self/status");
  use.threads = number_after(status, "\nThreads:");
  use.virtual_bytes = number_after(status, "\nVmSize:") * 1024;
  use.anonymous_bytes = number_after(status, "\nRssAnon:") * 1024;
  use.cores = usable_cores();
  use.memory_limit_bytes =
      static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  const auto [cores, memory_bytes] = cgroup_limits(root);
  if (cores > 0) use.cores = std::min(use.cores, cores);
  if (memory_bytes > 0) use.memory_limit_bytes = std::min(use.memory_limit_bytes, memory_bytes);
  return use;
}

}  // namespace coterie::activity
