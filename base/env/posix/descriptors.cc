#include "base/env/posix/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <iterator>
#include <system_error>

namespace coterie {

void occupy_standard_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) >= 0) continue;
    // Put /dev/null in the place of the closed stream. open() picks the lowest free descriptor, and
    // that is `stream`, because all lower ones are open by now.
    const int flags = stream == STDIN_FILENO ? O_WRONLY : O_RDONLY;
    [[maybe_unused]] const int opened = ::open("/dev/null", flags);
  }
}

DescriptorUse descriptor_use() {
  DescriptorUse use;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) use.most = limit.rlim_cur;
  struct stat directory {};
  if (::stat("/proc/self/fd", &directory) != 0) return use;
  use.open = static_cast<std::uint64_t>(directory.st_size);
  if (use.open > 0) return use;
  // Before Linux 6.2, the size of /proc/self/fd is always 0, so count its entries instead. Subtract
  // one for the descriptor that the directory iterator itself uses.
  std::error_code unknown;
  const std::filesystem::directory_iterator open("/proc/self/fd", unknown);
  if (!unknown) use.open = static_cast<std::uint64_t>(std::distance(begin(open), end(open))) - 1;
  return use;
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  // A failure is ignored: the soft limit just stays unchanged.
  [[maybe_unused]] const int raised = ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace coterie
