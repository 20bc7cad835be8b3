#pragma once

#include <string>

namespace coterie {

/// Makes lock.mdb a link to a file in memory while this object lives. LMDB writes to this lock file
/// through a memory map, which would end the process (SIGBUS) on a full disk. The file need not be
/// on disk, because only one process at a time opens a table. If the system does not support files
/// in memory, LMDB makes its own lock file.
class LmdbLockInMemory {
 public:
  explicit LmdbLockInMemory(const std::string& directory);
  LmdbLockInMemory(const LmdbLockInMemory&) = delete;
  LmdbLockInMemory& operator=(const LmdbLockInMemory&) = delete;
  /// Removes the link. LMDB still has the file itself open.
  ~LmdbLockInMemory();

 private:
  std::string path_;
  int file_;
};

}  // namespace coterie
