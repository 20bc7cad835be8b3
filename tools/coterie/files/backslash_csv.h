#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/lines.h"
#include "tools/coterie/files/rows.h"

namespace coterie::tool {

/// Reads the CSV of Cassandra's tools, in which a backslash comes before a quotation mark. libcsv
/// cannot read that.
class BackslashRows final : public Rows {
 public:
  BackslashRows(Text& text, char separator, Backslashes backslashes)
      : lines_(text, /*keeps_returns=*/true), separator_(separator), backslashes_(backslashes) {}
  [[nodiscard]] Result<bool> next(Row& row) override;

 private:
  /// Splits a line into fields, and appends them to `row`. Returns true if the last field is quoted
  /// and continues on the next line. `is_quoted` is that result of the line before.
  bool add_line(std::string_view line, bool is_quoted, Row& row) const;

  Lines lines_;
  char separator_;
  Backslashes backslashes_;
};

struct BackslashGuess {
  Backslashes backslashes = Backslashes::once;
  bool has_escaped_quotes = false;
  bool matters = false;  // the text has backslashes that are not before quotation marks
  std::string note{};    // not empty if another guess would give other values
};

/// Guesses which tool has written the backslash escapes of a CSV file. It reads `text` to its end.
/// Errors: those of Lines::next().
[[nodiscard]] Result<BackslashGuess> guess_backslashes(Text& text);

/// Undoes the escapes with which cqlsh shows a text: \\, \n, \r, \t and \xNN. Returns nullopt if
/// the text has another one.
[[nodiscard]] std::optional<std::string> unescape_cqlsh(std::string_view text);

}  // namespace coterie::tool
