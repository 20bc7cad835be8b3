// This library is preloaded into a node. While the folder COTERIE_DISK_FAULTS has a file "hangs",
// no sync returns. While it has a file "fails", each sync fails. While it has a file
// "read-only", each write fails as on a file system that the kernel has made read-only.

#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>

namespace {

bool has_fault(const char* name) {
  static const char* const folder = std::getenv("COTERIE_DISK_FAULTS");
  return folder != nullptr && ::access((std::string(folder) + "/" + name).c_str(), F_OK) == 0;
}

int sync_by(long call, int fd) {
  while (has_fault("hangs")) ::usleep(50'000);
  if (!has_fault("fails")) return static_cast<int>(::syscall(call, fd));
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
  if (!has_fault("read-only")) return ::syscall(SYS_pwrite64, fd, from, size, at);
  errno = EROFS;
  return -1;
}
