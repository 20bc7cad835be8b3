#include "tools/coterie/files/backslash_csv.h"

#include <algorithm>
#include <filesystem>

#include "base/text/text.h"
#include "base/utf8.h"
#include "tools/coterie/files/sizes.h"

namespace coterie::tool {
namespace {

/// Undoes the escapes that remain in a field after the quotation marks are gone.
void finish_field(Bytes& field, Backslashes backslashes, Row& row) {
  if (backslashes == Backslashes::quoted || !field.contains('\\')) return;
  if (auto text = unescape_cqlsh(field)) {
    field = *std::move(text);
  } else {
    row.problem = "it has an escape that cqlsh does not write; try --escapes quoted";
    if (backslashes == Backslashes::twice) row.problem += " or --escapes once";
  }
}

}  // namespace

Result<bool> BackslashRows::next(Row& row) {
  row = {.fields = {Bytes()}, .problem = {}};
  std::size_t size = 0;
  for (bool goes_on = true; goes_on;) {
    const auto line = lines_.next();
    if (!line) return std::unexpected(line.error());
    if (!*line && size == 0) return false;
    if (!*line || size > record_text_most) {
      row.problem = "a field begins with a quotation mark, but does not end with one";
      return true;
    }
    const auto& [text, whole, number] = **line;
    if (size == 0 && text.empty()) continue;
    if (size == 0) row.line = number;
    if (!is_utf8(text)) row.problem = std::string("it is not UTF-8. ") + encoding_help;
    goes_on = add_line(text, size > 0, row);
    if (goes_on) row.fields.back() += whole.substr(text.size());
    size += whole.size();
  }
  for (Bytes& field : row.fields) finish_field(field, backslashes_, row);
  return true;
}

bool BackslashRows::add_line(std::string_view line, bool is_quoted, Row& row) const {
  for (std::size_t i = 0; i < line.size(); ++i) {
    Bytes& field = row.fields.back();
    const bool is_last = i + 1 == line.size();
    const bool may_escape = !is_last && (is_quoted || backslashes_ != Backslashes::quoted);
    if (line[i] == '\\' && may_escape && (line[i + 1] == '"' || line[i + 1] == '\\')) {
      field += line[++i];
      // finish_field() must see this escape, to tell \\n from \n.
      if (line[i] == '\\' && backslashes_ == Backslashes::once) field += '\\';
    } else if (line[i] == separator_ && !is_quoted) {
      row.fields.emplace_back();
    } else if (line[i] != '"') {
      field += line[i];
    } else if (is_quoted && !is_last && line[i + 1] == '"') {
      field += line[++i];  // as the tools write it if their escape character is the quotation mark
    } else if (is_quoted ? is_last || line[i + 1] == separator_ : field.empty()) {
      is_quoted = !is_quoted;
    } else {
      row.problem = "a quotation mark inside a field has no backslash before it";
    }
  }
  return is_quoted;
}

Result<BackslashGuess> guess_backslashes(Text& text) {
  BackslashGuess out;
  std::string after_odd;   // the letters that follow an odd number of backslashes
  std::string after_pair;  // those that follow 2, 6, 10, ... backslashes
  bool has_four = false;
  for (Lines lines(text, /*keeps_returns=*/true);;) {
    const auto line = lines.next();
    if (!line) return std::unexpected(line.error());
    if (!*line) break;
    for (std::string_view rest = (*line)->text; rest.contains('\\');) {
      rest.remove_prefix(rest.find('\\'));
      const std::size_t count = std::min(rest.find_first_not_of('\\'), rest.size());
      rest.remove_prefix(count);
      const char letter = rest.empty() ? '\n' : rest.front();
      has_four |= count >= 4;
      if (count % 2 == 1 && !after_odd.contains(letter)) after_odd += letter;
      if (count % 4 >= 2 && !after_pair.contains(letter)) after_pair += letter;
    }
  }
  out.has_escaped_quotes = std::erase(after_odd, '"') > 0;
  out.matters = has_four || !after_odd.empty() || !after_pair.empty();
  const bool is_of_dsbulk =
      std::filesystem::path(text.name()).filename().string().starts_with("output-0");
  if (is_of_dsbulk || !trimmed(after_odd, "nrtx").empty()) {
    out.backslashes = Backslashes::quoted;
  } else if (!after_odd.empty()) {
    out.note =
        R"(\n, \r, \t and \x are read as escapes; for a file of DSBulk, add --escapes quoted)";
  } else if (trimmed(after_pair, "nrtx").empty() && (has_four || after_pair.contains('n'))) {
    out.backslashes = Backslashes::twice;
    out.note = R"(\\n is read as a line feed and \\\\ as a backslash, as cqlsh writes them with )"
               R"(Python 3.10 or later. With --escapes once, \\ is a backslash)";
  } else if (!after_pair.empty() && trimmed(after_pair, "nrtx").empty()) {
    out.note = R"(\\ is read as a backslash. If \\t is a tab in this file, add --escapes twice)";
  }
  return out;
}

std::optional<std::string> unescape_cqlsh(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      out += text[i];
      continue;
    }
    if (++i == text.size()) return std::nullopt;
    if (const std::size_t which = std::string_view("\\nrt").find(text[i]); which < 4) {
      out += "\\\n\r\t"[which];
      continue;
    }
    const auto code = whole_number<unsigned char>(text.substr(i + 1, 2), 16);
    if (text[i] != 'x' || i + 2 >= text.size() || !code || *code > 0xbf) return std::nullopt;
    if (*code >= 0x80) out += '\xc2';  // UTF-8
    out += static_cast<char>(*code);
    i += 2;
  }
  return out;
}

}  // namespace coterie::tool
