#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "tools/coterie/files/text.h"

namespace coterie::tool {

/// Says how to read the lines of a TSV file.
struct TsvReading {
  /// True if \t, \n, \r and \\ stand for a tab, a line feed, a carriage return and a backslash.
  bool has_escapes = true;
  /// True if the file was written by a spreadsheet program. Fields may then be quoted, as in CSV.
  bool has_quotes = false;
  /// Notes for the user, each describing an ambiguity in the file.
  std::vector<std::string> notes;
};

struct TsvChoice {
  std::optional<bool> has_escapes;
  /// True if the user specified that the file is TSV. Quotation marks are then ordinary characters.
  bool is_declared = false;
  /// True if the user specified which columns to use. This implies that the file was not written by
  /// `coterie export`, because exported files do not need that option.
  bool has_columns = false;
  /// If true, the file is read like an export, whatever it looks like. A doubt gives a note, and
  /// never a refusal.
  bool is_literal = false;
};

/// Scans the whole file to decide how to parse its lines. A file that `coterie export` could have
/// written is parsed as an export. Any other file is refused if its meaning is unclear, for example
/// if it has a backslash that may or may not be an escape, or text that is not UTF-8.
///
/// Errors: those of Text::read(); `invalid_argument`, whose message names the line and the option
/// that resolves the ambiguity.
[[nodiscard]] Result<TsvReading> read_tsv_how(Text& text, const TsvChoice& choice);

}  // namespace coterie::tool
