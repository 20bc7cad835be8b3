#pragma once

#include <utility>

#include "tools/coterie/files/lines.h"
#include "tools/coterie/files/rows.h"

namespace coterie::tool {

/// Parses the lines of a TSV file into rows. If `has_escapes` is true, \t, \n, \r and \\ stand for
/// a tab, a line feed, a carriage return and a backslash.
class TsvRows final : public Rows {
 public:
  TsvRows(Lines lines, bool has_escapes) : lines_(std::move(lines)), has_escapes_(has_escapes) {}
  [[nodiscard]] Result<bool> next(Row& row) override;

 private:
  void add(Row& row, std::string_view field) const;

  Lines lines_;
  bool has_escapes_;
};

}  // namespace coterie::tool
