#include "tools/coterie/files/tsv_rows.h"

#include <string_view>
#include <utility>

#include "tools/coterie/files/tsv.h"

namespace coterie::tool {

Result<bool> TsvRows::next(Row& row) {
  for (;;) {
    const auto line = lines_.next();
    if (!line) return std::unexpected(line.error());
    if (!*line) return false;
    std::string_view rest = (*line)->text;
    const bool is_empty = rest.find_first_not_of('\t') == std::string_view::npos ||
                          rest.find_first_not_of(' ') == std::string_view::npos;
    if (is_empty) continue;
    row.line = (*line)->number;
    row.fields.clear();
    row.problem.clear();
    for (std::size_t end = rest.find('\t'); end != std::string_view::npos; end = rest.find('\t')) {
      add(row, rest.substr(0, end));
      rest.remove_prefix(end + 1);
    }
    add(row, rest);
    return true;
  }
}

void TsvRows::add(Row& row, std::string_view field) const {
  if (!has_escapes_) {
    row.fields.emplace_back(field);
    return;
  }
  auto plain = unescape_tsv(field);
  if (!plain) row.problem = plain.error().message;
  row.fields.push_back(std::move(plain).value_or(Bytes()));
}

}  // namespace coterie::tool
