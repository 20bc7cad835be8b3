#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/env/posix/file_descriptor.h"
#include "base/error.h"
#include "tools/coterie/files/gzip_reader.h"

namespace coterie::tool {

/// Detects binary formats from `head`, the first bytes of a file. Returns a description such as "a
/// ZIP archive", or an empty string if the file may be plain text. The result is also empty for
/// gzip files, because ByteSource decompresses them.
[[nodiscard]] std::string_view kind_without_text(std::string_view head);

/// Reads the bytes of a file, or of standard input if the path is "-". The bytes can be read
/// several times. gzip data is unpacked. An input that can be read only once, such as a pipe, is
/// first copied to a temporary file.
class ByteSource {
 public:
  /// Opens the input. Errors: `invalid_argument` if the file cannot be opened, is a damaged gzip
  /// file, or has an unsupported format such as ZIP (the message names it); `io` if piped input
  /// cannot be copied to a temporary file.
  [[nodiscard]] static Result<ByteSource> open(const std::string& path);

  /// Reads into `buffer` and returns the number of bytes read, or 0 at the end of the input.
  /// Errors: `io`, or `invalid_argument` if gzip data is damaged.
  [[nodiscard]] Result<std::size_t> read(std::span<char> buffer);
  /// Goes back to the first byte.
  void rewind();

  /// Returns the name that messages use for this input.
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  ByteSource() = default;
  Result<void> recognize();

  std::string name_;
  FileDescriptor file_;
  off_t begin_ = 0;
  off_t offset_ = 0;
  std::unique_ptr<GzipReader> gzip_;  // null if the file is not compressed
};

}  // namespace coterie::tool
