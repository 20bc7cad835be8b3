#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/error.h"

struct gzFile_s;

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
  /// Opens the input. Errors: `invalid_argument` if the file cannot be opened or has an unsupported
  /// format such as ZIP (the message names it); `io` if piped input cannot be copied to a temporary
  /// file.
  [[nodiscard]] static Result<ByteSource> open(const std::string& path);

  /// Reads into `buffer` and returns the number of bytes read, or 0 at the end of the input.
  /// Errors: `io`, or `invalid_argument` if gzip data is damaged.
  [[nodiscard]] Result<std::size_t> read(std::span<char> buffer);
  /// Goes back to the first byte.
  [[nodiscard]] Result<void> rewind();

  /// Returns the name that messages use for this input.
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  struct Close {
    void operator()(gzFile_s* file) const;
  };

  ByteSource() = default;

  std::string name_;
  std::unique_ptr<gzFile_s, Close> file_;
};

}  // namespace coterie::tool
