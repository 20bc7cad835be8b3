#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

namespace coterie::bench {

/// A temporary file that is written like a log. Its space is allocated in advance, and writes start
/// again at its beginning when it is full. It has no name, so it never stays behind.
class SyncedFile {
 public:
  static constexpr std::size_t file_bytes = 16U << 20;  // as in a segment of Coterie's log

  [[nodiscard]] static Result<SyncedFile> make(const std::string& directory);

  /// Writes the bytes after those of the last call, and calls fdatasync.
  [[nodiscard]] Result<void> append(std::string_view bytes);

 private:
  explicit SyncedFile(FileDescriptor file) : file_(std::move(file)) {}
  Result<void> write(std::string_view bytes);

  FileDescriptor file_;
  std::size_t at_ = 0;
};

}  // namespace coterie::bench
