#pragma once

#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::tool {

/// The dialect of a CSV file, such as its separator.
struct CsvShape {
  char separator = ',';
  /// True if a space follows each separator. Spaces around a field are then ignored.
  bool has_blanks = false;
};

/// Detects the dialect of a CSV file from `head`, which is the beginning of the file or all of it.
/// If `separator` is '\0', takes the separator from a first line such as `sep=;`. Without such a
/// line, tries comma, semicolon, tab and `|`. Fails with `invalid_argument` if the separator is
/// ambiguous.
[[nodiscard]] Result<CsvShape> find_shape(const std::string& name, std::string_view head,
                                          bool is_whole, char separator);

/// Excel can write a first line such as `sep=;`, which names the separator. Returns the separator
/// for such a line, and '\0' for any other line.
[[nodiscard]] char declared_separator(std::string_view line);

}  // namespace coterie::tool
