#include "storage/table/lmdb_lock.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

namespace coterie {

namespace {

/// Creates the in-memory lock file and returns its descriptor, using a high descriptor number if
/// possible. The number matters because lock.mdb links to /proc/PID/fd/NUMBER, and that symlink
/// survives a crash. Another process may get the same PID, but is unlikely to have such a high
/// descriptor open.
int make_file_in_memory() {
  constexpr int high_number = 900;
  const int file = ::memfd_create("lock.mdb", MFD_CLOEXEC);
  const int high = file < 0 ? -1 : ::fcntl(file, F_DUPFD_CLOEXEC, high_number);
  if (high < 0) return file;
  ::close(file);
  return high;
}

}  // namespace

LmdbLockInMemory::LmdbLockInMemory(const std::string& directory)
    : path_(directory + "/lock.mdb"), file_(make_file_in_memory()) {
  // lock.mdb becomes a symlink to the in-memory file. The link points into /proc/<pid>, so its
  // target disappears when this process dies.
  const auto target = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(file_);
  const auto fresh = path_ + ".new";
  ::unlink(fresh.c_str());
  const bool is_found = file_ >= 0 && ::access(target.c_str(), R_OK | W_OK) == 0;
  if (is_found && ::symlink(target.c_str(), fresh.c_str()) == 0 &&
      std::rename(fresh.c_str(), path_.c_str()) == 0) {
    return;
  }
  // Remove any symlink that a crashed process has left behind, because LMDB would follow it.
  std::error_code ignored;
  if (std::filesystem::is_symlink(path_, ignored)) ::unlink(path_.c_str());
  path_.clear();
}

LmdbLockInMemory::~LmdbLockInMemory() {
  if (!path_.empty()) ::unlink(path_.c_str());
  if (file_ >= 0) ::close(file_);
}

}  // namespace coterie
