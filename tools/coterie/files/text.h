#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "tools/coterie/files/byte_source.h"

namespace coterie::tool {

/// Advice that is added to error messages about invalid UTF-8.
inline constexpr const char* encoding_help =
    "If the file has another encoding, name it: --encoding windows-1252 is common in Western "
    "Europe";
inline constexpr const char* bytes_help = "; --encoding bytes stores the bytes as they are";

/// Returns true if a file that begins with `head` is a snapshot of Redis.
[[nodiscard]] bool looks_like_rdb(std::string_view head);

/// Returns true if an import would misidentify a text file that begins with `head`. This happens if
/// `head` looks like a byte-order mark, or like the magic bytes of a compressed file or another
/// known file type.
[[nodiscard]] bool may_be_mistaken(std::string_view head);

/// Returns the character that ends the lines of a text that begins with `head`: LF, or CR if the
/// text has no LF, as in old Mac files.
[[nodiscard]] inline char line_end_of(std::string_view head) {
  return !head.contains('\n') && head.contains('\r') ? '\r' : '\n';
}

/// Reads a file as UTF-8 text, skipping any byte-order mark.
class Text {
 public:
  /// Opens a file. `encoding` is a name that iconv knows, or "bytes" to leave all bytes unchanged.
  /// If it is empty, UTF-16 and UTF-32 are recognized and converted, and everything else is left
  /// unchanged. Errors: those of ByteSource::read(); `invalid_argument` if iconv does not know the
  /// encoding, or if the file begins with the byte-order mark of another encoding.
  [[nodiscard]] static Result<Text> open(ByteSource source, const std::string& encoding);

  /// Returns the next chunk of text, or an empty string at the end of the file. The chunk is valid
  /// until the next call. Errors: those of ByteSource::read(); `invalid_argument` if the bytes are
  /// not valid in the file's encoding.
  [[nodiscard]] Result<std::string_view> read();
  /// Goes back to the beginning of the file. read() then leaves out the first `title_lines` lines.
  void rewind(std::uint64_t title_lines);
  /// Returns the number in the file of the first line that read() returns.
  [[nodiscard]] std::uint64_t first_line() const { return title_lines_ + 1; }

  [[nodiscard]] const std::string& name() const { return source_.name(); }
  /// Returns the encoding that the user specified or that was detected. An empty string means that
  /// the bytes are not converted, and are probably UTF-8.
  [[nodiscard]] const std::string& encoding() const { return encoding_; }
  /// Returns true if the file begins with a byte-order mark.
  [[nodiscard]] bool has_mark() const { return mark_bytes_ > 0; }

 private:
  struct Close {
    void operator()(void* converter) const;
  };

  explicit Text(ByteSource source) : source_(std::move(source)) {}
  Result<void> recognize(const std::string& encoding);
  Result<std::string_view> read_piece();
  Result<std::string_view> convert();

  ByteSource source_;
  std::string encoding_;
  std::size_t mark_bytes_ = 0;
  std::unique_ptr<void, Close> converter_;  // converts to UTF-8; null if that is not needed
  std::vector<char> raw_;
  // The number of bytes at the beginning of raw_ that belong to an incomplete character.
  std::size_t raw_size_ = 0;
  std::vector<char> converted_;
  bool is_at_begin_ = true;
  std::uint64_t title_lines_ = 0;
  std::uint64_t title_lines_left_ = 0;
};

}  // namespace coterie::tool
