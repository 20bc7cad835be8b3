#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// The user's options for reading an input file. Options that are not set are detected from the
/// file.
struct FileChoice {
  std::string path = "-";
  std::optional<Format> format;
  std::string encoding;  // the character encoding; if empty, it is detected from the file
  // The field separator of a CSV file, or '\0' to detect it from the file.
  char separator = '\0';
  std::optional<bool> has_escapes;  // whether a TSV file uses backslash escapes
  std::optional<bool> has_header;   // whether a TSV or CSV file starts with column names
  std::optional<std::string> key;   // column name, column number or JSON field of the key
  std::optional<std::string> sort_key;
  // The column or JSON field that holds the value. If only `key` is set, the whole row becomes the
  // value, as JSON.
  std::optional<std::string> value;
  std::optional<std::uint64_t> title_lines;  // the number of lines above the table
  // The number of records to leave out. If `title_lines` is not set and the file cannot be read as
  // a whole, it is the number of title lines instead.
  std::uint64_t skip = 0;
  bool skips_bad_lines = false;

  [[nodiscard]] bool has_columns() const { return key || sort_key || value; }
};

}  // namespace coterie::tool
