#pragma once

#include <string>

#include "base/env/file.h"
#include "base/env/posix/file_descriptor.h"

namespace coterie {

/// A FileSystem rooted in a local directory. Its methods are thread-safe; see File for the rules on
/// using an open file. New files have mode 0640.
///
/// Errors include the path and the operating system's message. The error codes are not_found,
/// read_only (disk full, quota exceeded or read-only mount) and io.
class PosixFileSystem final : public FileSystem {
 public:
  /// Opens the directory `root`. Creates and syncs it if it is missing, along with any missing
  /// parent directories.
  [[nodiscard]] static Result<std::unique_ptr<PosixFileSystem>> open(const std::string& root);

  [[nodiscard]] Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override;
  [[nodiscard]] Result<void> make_directory(const std::string& path) override;
  [[nodiscard]] Result<std::vector<std::string>> list(const std::string& directory) const override;
  /// Removes a file or an empty directory.
  [[nodiscard]] Result<void> remove(const std::string& path) override;
  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> link(const std::string& from, const std::string& to) override;
  [[nodiscard]] Result<void> sync_directory(const std::string& path) override;
  [[nodiscard]] Result<std::uint64_t> free_bytes() const override;

  [[nodiscard]] const std::string& root() const { return root_; }

 private:
  PosixFileSystem(std::string root, FileDescriptor directory);

  std::string root_;
  FileDescriptor directory_;
};

/// Holds an exclusive lock on a directory for the lifetime of this object, using flock on the file
/// LOCK.
class DirectoryLock {
 public:
  /// Locks the directory. Returns `refused` if another process holds the lock; the message names
  /// that process if possible. May also return any error of PosixFileSystem.
  [[nodiscard]] static Result<DirectoryLock> take(const std::string& directory);

 private:
  explicit DirectoryLock(FileDescriptor file) : file_(std::move(file)) {}

  FileDescriptor file_;
};

}  // namespace coterie
