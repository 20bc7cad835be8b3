#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::tool {

/// Splits a list of addresses separated by commas, whitespace, or both.
[[nodiscard]] inline std::vector<std::string> split_seeds(std::string_view list) {
  constexpr std::string_view separators = ", \t\r\n";
  std::vector<std::string> seeds;
  for (;;) {
    list.remove_prefix(std::min(list.find_first_not_of(separators), list.size()));
    if (list.empty()) return seeds;
    const std::size_t end = std::min(list.find_first_of(separators), list.size());
    seeds.emplace_back(list.substr(0, end));
    list.remove_prefix(end);
  }
}

}  // namespace coterie::tool
