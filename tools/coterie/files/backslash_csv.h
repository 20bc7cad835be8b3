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
  /// Adds a line to `row`. Returns true if the line ends inside quotation marks.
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

/// Reads the rest of `text` to find out how it uses backslashes. Errors: those of Lines::next().
[[nodiscard]] Result<BackslashGuess> guess_backslashes(Text& text);

/// Undoes the escapes with which cqlsh shows a text: \\, \n, \r, \t and \xNN. Returns nullopt if
/// the text has another one.
[[nodiscard]] std::optional<std::string> unescape_cqlsh(std::string_view text);

}  // namespace coterie::tool
