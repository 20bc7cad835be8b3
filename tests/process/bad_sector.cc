// This library is preloaded into a node. The file at the path COTERIE_BAD_FILE gets a bad sector.

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

extern "C" ssize_t pread64(int fd, void* to, size_t size, off64_t at) {
  constexpr off64_t bad_offset = 30'000;
  static const char* const path = std::getenv("COTERIE_BAD_FILE");
  struct stat own {};
  struct stat bad {};
  if (path != nullptr && at <= bad_offset && at + static_cast<off64_t>(size) > bad_offset &&
      ::fstat(fd, &own) == 0 && ::stat(path, &bad) == 0 && own.st_ino == bad.st_ino) {
    errno = EIO;
    return -1;
  }
  return ::syscall(SYS_pread64, fd, to, size, at);
}
