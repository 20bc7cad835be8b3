#pragma once

#include <string>

namespace coterie {

/// Makes lock.mdb a symbolic link to an in-memory file for the lifetime of this object. LMDB writes
/// to its lock file through a memory map, so a full disk would crash the process with SIGBUS. The
/// file need not be on disk, because only one process at a time opens a table. If the system does
/// not support in-memory files, LMDB creates an ordinary lock file.
class LmdbLockInMemory {
 public:
  explicit LmdbLockInMemory(const std::string& directory);
  LmdbLockInMemory(const LmdbLockInMemory&) = delete;
  LmdbLockInMemory& operator=(const LmdbLockInMemory&) = delete;
  /// Removes the symbolic link lock.mdb. LMDB keeps the in-memory lock file open.
  ~LmdbLockInMemory();

 private:
  std::string path_;
  int file_;
};

}  // namespace coterie
