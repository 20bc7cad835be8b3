#pragma once

#include <string>
#include <string_view>

#include "base/error.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// Returns the escape that JSON and TSV have in common for this byte, or null.
[[nodiscard]] inline const char* short_escape(char byte) {
  switch (byte) {
    case '\t':
      return "\\t";
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\\':
      return "\\\\";
    default:
      return nullptr;
  }
}

/// Appends one field of a TSV line, with its escapes.
void append_escaped(std::string& out, BytesView field);
/// Returns a record as a line without its line feed: key TAB value, or key TAB sort key TAB value.
/// Redis data always has a sort key, and `stored` as a fourth field.
/// Within a field, \t stands for a tab, \n for a line feed, \r for a carriage return and \\ for a
/// backslash. All other bytes are unchanged.
[[nodiscard]] std::string to_tsv(const FileRecord& record);
/// Returns the bytes that a field stands for. Error: `invalid_argument` if a backslash is not
/// followed by t, n, r or another backslash.
[[nodiscard]] Result<Bytes> unescape_tsv(std::string_view field);

}  // namespace coterie::tool
