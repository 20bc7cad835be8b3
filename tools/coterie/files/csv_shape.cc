#include "tools/coterie/files/csv_shape.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "tools/coterie/files/csv_parser.h"

namespace coterie::tool {
namespace {

constexpr std::string_view separators = ",;\t|";

/// Parses text with one candidate separator, and counts the fields in each row.
class Trial {
 public:
  Trial(std::string_view text, bool is_whole, char separator) {
    CsvParser parser(separator, /*trims=*/true);
    is_csv_ = parser.parse(text, *this) && (!is_whole || parser.finish(*this));
  }
  void add_field(std::string_view) { ++fields_; }
  void end_row() { widths_.push_back(std::exchange(fields_, 0)); }

  [[nodiscard]] bool has_columns() const {
    return std::ranges::any_of(widths_, [](std::size_t width) { return width > 1; });
  }
  [[nodiscard]] bool is_table() const {
    return is_csv_ && has_columns() && std::ranges::all_of(widths_, [&](std::size_t width) {
             return width == widths_.front();
           });
  }

 private:
  std::vector<std::size_t> widths_;
  std::size_t fields_ = 0;
  bool is_csv_ = false;
};

/// Returns true if every separator is followed by a space. Separators before an empty field or a
/// quotation mark are ignored.
bool blanks_follow(std::string_view head, char separator) {
  bool is_seen = false;
  bool is_quoted = false;
  for (std::size_t i = 0; i + 1 < head.size(); ++i) {
    if (head[i] == '"') is_quoted = !is_quoted;
    if (head[i] != separator || is_quoted) continue;
    const char next = head[i + 1];
    const bool is_clear = next == '"' || next == separator || next == '\r' || next == '\n';
    if (next != ' ' && !is_clear) return false;
    is_seen = is_seen || next == ' ';
  }
  return is_seen;
}

}  // namespace

char declared_separator(std::string_view line) {
  return line.size() == 5 && line.starts_with("sep=") ? line.back() : '\0';
}

Result<CsvShape> find_shape(const std::string& name, std::string_view head, bool is_whole,
                            char given) {
  const auto shape = [&](char separator) {
    return CsvShape{.separator = separator, .has_blanks = blanks_follow(head, separator)};
  };
  if (given != '\0') return shape(given);
  const std::string_view first = head.substr(0, head.find_first_of("\r\n"));
  if (const char declared = declared_separator(first); declared != '\0') return shape(declared);
  std::string tables;
  std::string present;
  for (const char separator : separators) {
    const Trial trial(head, is_whole, separator);
    if (trial.is_table()) tables.push_back(separator);
    if (trial.has_columns()) present.push_back(separator);
  }
  if (tables.size() == 1) return shape(tables.front());
  if (present.empty()) return shape(',');
  if (present.size() == 1) return shape(present.front());
  std::string options;
  for (const char separator : tables.empty() ? present : tables) {
    options += options.empty() ? "--separator " : " or --separator ";
    options += separator == '\t' ? std::string("tab") : std::string{'"', separator, '"'};
  }
  return fail(ErrorCode::invalid_argument,
              name + ": its fields may be separated in several ways; say which character it is: " +
                  options);
}

}  // namespace coterie::tool
