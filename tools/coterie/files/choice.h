#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/coterie/dumps/stores.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// Says how a CSV file uses backslashes.
enum class Backslashes : std::uint8_t {
  plain,   // they are text, as in RFC 4180
  quoted,  // \" and \\ are escapes inside quotation marks, as DSBulk writes them
  once,    // \", \\, \n, \r, \t and \xNN are escapes, as cqlsh writes them
  twice,   // each backslash but that of \" is doubled again, by Python 3.10 and later
};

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
  std::vector<std::string> more_keys{};  // further parts of the key
  std::vector<std::string> more_sort_keys{};
  DumpSource source = DumpSource::none;
  std::string list{};  // the path of the JSON array that has the records
  Backslashes backslashes = Backslashes::plain;
  std::vector<std::string> column_names{};    // for a table without a header
  std::vector<std::string> number_columns{};  // these become JSON numbers
  bool sorts_numbers = false;                 // see numeric_sort_key()

  [[nodiscard]] bool has_columns() const { return key || sort_key || value; }
  [[nodiscard]] bool has_dump_options() const {
    return !more_keys.empty() || !more_sort_keys.empty() || source != DumpSource::none ||
           !list.empty() || backslashes != Backslashes::plain || !column_names.empty() ||
           !number_columns.empty() || sorts_numbers;
  }
};

/// Names the options of FileChoice::has_dump_options() in a message.
inline constexpr const char* dump_options =
    "several files, keys of several columns, --source, --list, --columns, --numbers, "
    "--numeric-sort and the escapes of CSV";

}  // namespace coterie::tool
