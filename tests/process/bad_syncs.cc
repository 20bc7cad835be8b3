// This library is preloaded into a node. While the folder COTERIE_DISK_FAULTS has a file "hangs",
// no sync returns. While it has a file "fails", each sync fails. While it has a file
// "read-only", each write fails as on a file system that the kernel has made read-only. If there
// is also a link "only", just the files whose paths contain its target have these faults.

#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <string>

namespace {

/// Returns an empty string if there is no such link.
std::string target_of(const std::string& link) {
  std::array<char, 4096> path{};
  return ::readlink(link.c_str(), path.data(), path.size() - 1) > 0 ? path.data() : "";
}

bool has_fault(const char* name, int fd) {
  static const char* const folder = std::getenv("COTERIE_DISK_FAULTS");
  if (folder == nullptr) return false;
  const std::string faults = std::string(folder) + "/";
  return ::access((faults + name).c_str(), F_OK) == 0 &&
         target_of("/proc/self/fd/" + std::to_string(fd)).contains(target_of(faults + "only"));
}

int sync_by(long call, int fd) {
  while (has_fault("hangs", fd)) ::usleep(50'000);
  if (!has_fault("fails", fd)) return static_cast<int>(::syscall(call, fd));
  errno = EIO;
  return -1;
}

}  // namespace

extern "C" int fdatasync(int fd) {
  return sync_by(SYS_fdatasync, fd);
}

extern "C" int fsync(int fd) {
  return sync_by(SYS_fsync, fd);
}

extern "C" ssize_t pwrite64(int fd, const void* from, size_t size, off64_t at) {
  if (!has_fault("read-only", fd)) return ::syscall(SYS_pwrite64, fd, from, size, at);
  errno = EROFS;
  return -1;
}
