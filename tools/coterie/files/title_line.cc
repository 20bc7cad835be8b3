#include "tools/coterie/files/title_line.h"

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::tool {
namespace {

bool has_any_digit(const std::string& field) {
  return field.find_first_of("0123456789") != std::string::npos;
}

bool is_all_figures(const std::string& field) {
  return has_any_digit(field) && field.find_first_not_of("0123456789+-.,: ") == std::string::npos;
}

bool may_name_column(const std::string& field) {
  constexpr std::size_t longest = 60;
  return field.size() <= longest && !is_all_figures(field) && !field.contains('{');
}

/// Looks at the last word, so that user_id, userId and "First Name" count.
bool is_usual_column_name(const std::string& field) {
  constexpr std::string_view names =
      " address age amount capital category city code color count country data date definition "
      "description email host id item key label meaning message name number price product sku "
      "status text time timestamp title translation type url user username uuid value word ";
  std::string word = " ";
  bool was_lower = false;
  for (const char letter : field.substr(field.find_last_of(" _-#") + 1)) {
    if (was_lower && letter >= 'A' && letter <= 'Z') word = " ";
    was_lower = letter >= 'a' && letter <= 'z';
    word += static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  }
  return names.contains(word + ' ');
}

}  // namespace

bool looks_like_title(const Row& first, std::span<const Row> below) {
  const auto& names = first.fields;
  if (names.empty() || !std::ranges::all_of(names, may_name_column)) return false;
  if (std::ranges::count_if(names, is_usual_column_name) >= 2) return true;
  if (below.empty()) return false;
  const auto has_usual_key = [](const Row& row) {
    return !row.fields.empty() && is_usual_column_name(row.fields.front());
  };
  if (below.size() >= 2 && has_usual_key(first) && std::ranges::none_of(names, has_any_digit) &&
      std::ranges::none_of(below, has_usual_key)) {
    return true;
  }
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::vector<std::string> column;
    for (const Row& row : below) {
      if (i < row.fields.size() && !row.fields[i].empty()) column.push_back(row.fields[i]);
    }
    if (names[i].empty() || column.empty()) continue;
    if (std::ranges::all_of(column, has_any_digit(names[i]) ? is_all_figures : has_any_digit))
      return true;
  }
  return false;
}

}  // namespace coterie::tool
