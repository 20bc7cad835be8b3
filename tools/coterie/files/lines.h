#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "tools/coterie/files/text.h"

namespace coterie::tool {

/// Reads text line by line. Lines end with LF or CRLF. If the text contains no LF, as in old Mac
/// files, lines end with CR.
class Lines {
 public:
  struct Line {
    std::string_view text;
    /// The line, including its line ending.
    std::string_view whole;
    std::uint64_t number = 0;
  };

  /// If `keeps_returns` is true, a CR alone never ends a line.
  explicit Lines(Text& text, bool keeps_returns = false)
      : text_(text), end_(keeps_returns ? '\n' : '\0'), number_(text.first_line() - 1) {}

  /// Returns the next line, or nullopt at the end. The line is valid until the next call. Errors:
  /// those of Text::read(); `invalid_argument` if a line is too long to be a valid record.
  [[nodiscard]] Result<std::optional<Line>> next();

 private:
  std::optional<Line> cut(std::size_t size);

  Text& text_;
  std::string_view piece_;  // the unread part of the current chunk of input
  std::string begun_;       // the start of a line that continues in the next chunk of input
  char end_;                // the character that ends a line; '\0' until it is known
  std::uint64_t number_;
};

}  // namespace coterie::tool
