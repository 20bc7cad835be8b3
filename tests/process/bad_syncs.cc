// This library is preloaded into a node. While the folder COTERIE_DISK_FAULTS has a file "hangs",
// no sync returns. While it has a file "fails", each sync fails. While it has a file
// "read-only", each write fails as on a file system that the kernel has made read-only. While it
// has a file "frozen", no write to a file and no sync returns, and with "hung-mount" no statvfs()
// either. With "stuck", the writes of the shards' own threads sleep, and with "busy" they compute.
// If there is also a link "only", just the files whose paths contain its target have these faults.

#include <dlfcn.h>
#include <sys/prctl.h>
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
  if (::access((faults + name).c_str(), F_OK) != 0) return false;
  if (fd < 0) return true;
  const std::string path = target_of("/proc/self/fd/" + std::to_string(fd));
  return path.starts_with('/') && path.contains(target_of(faults + "only"));
}

void sleep_while(const char* fault, int fd) {
  while (has_fault(fault, fd)) ::usleep(50'000);
}

void wait_for_thaw(int fd) {
  const int before = errno;
  sleep_while("frozen", fd);
  sleep_while("hung-mount", fd);
  errno = before;
}

bool is_shard_thread() {
  std::array<char, 17> name{};
  return ::prctl(PR_GET_NAME, name.data()) == 0 && std::string(name.data()).starts_with("shard ");
}

int sync_by(long call, int fd) {
  wait_for_thaw(fd);
  sleep_while("hangs", fd);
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
  wait_for_thaw(fd);
  if (is_shard_thread()) {
    sleep_while("stuck", fd);
    while (has_fault("busy", fd)) ::syscall(SYS_getpid);
  }
  if (!has_fault("read-only", fd)) return ::syscall(SYS_pwrite64, fd, from, size, at);
  errno = EROFS;
  return -1;
}

extern "C" ssize_t write(int fd, const void* from, size_t size) {
  wait_for_thaw(fd);
  return ::syscall(SYS_write, fd, from, size);
}

extern "C" int statvfs(const char* path, void* out) {
  sleep_while("hung-mount", -1);
  return reinterpret_cast<int (*)(const char*, void*)>(::dlsym(RTLD_NEXT, "statvfs"))(path, out);
}

extern "C" int statvfs64(const char* path, void* out) {
  return statvfs(path, out);
}

extern "C" int fstatvfs64(int fd, void* out) {
  sleep_while("hung-mount", fd);
  return reinterpret_cast<int (*)(int, void*)>(::dlsym(RTLD_NEXT, "fstatvfs64"))(fd, out);
}
