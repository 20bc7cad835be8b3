#include <doctest/doctest.h>

#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <regex>
#include <sstream>

#include "node/config/settings.h"

using namespace coterie;

namespace {

std::string read(const char* path) {
  std::ifstream file(path);
  REQUIRE(file);
  return {std::istreambuf_iterator<char>(file), {}};
}

/// Reads the constants of base/limits.h. A value is a number, a duration (rounded down to ms) or an
/// earlier constant, or two of these with an operator between them.
class Limits {
 public:
  explicit Limits(std::string header) {
    header = std::regex_replace(header, std::regex("//[^\n]*"), "");
    const std::regex constant(R"(inline constexpr [\w:]+ (\w+) =\s*([^;]+);)");
    for (std::sregex_iterator at(header.begin(), header.end(), constant), end; at != end; ++at) {
      const std::string name = (*at)[1];
      const auto value = evaluate((*at)[2]);
      REQUIRE_MESSAGE(value, name, " = ", (*at)[2].str());
      values.emplace(name, *value);
    }
  }
  std::map<std::string, std::uint64_t> values;

 private:
  [[nodiscard]] std::optional<std::uint64_t> term(const std::string& text) const {
    static const std::regex number(R"(\s*(\d+)(ULL|U|us|ms|s|min|h)?\s*)");
    static const std::map<std::string, std::uint64_t> units = {
        {"ms", 1}, {"s", 1000}, {"min", 60'000}, {"h", 3'600'000}};
    std::smatch match;
    if (std::regex_match(text, match, number)) {
      if (match[2] == "us") return std::stoull(match[1]) / 1000;
      const auto unit = units.find(match[2]);
      return std::stoull(match[1]) * (unit == units.end() ? 1 : unit->second);
    }
    const auto known = values.find(std::regex_replace(text, std::regex(R"(\s)"), ""));
    return known == values.end() ? std::nullopt : std::optional(known->second);
  }
  [[nodiscard]] std::optional<std::uint64_t> evaluate(const std::string& text) const {
    static const std::regex operation(R"(([^<*/+-]+)(<<|\*|/|\+|-)([^<*/+-]+))");
    std::smatch match;
    if (!std::regex_match(text, match, operation)) return term(text);
    const auto left = term(match[1]);
    const auto right = term(match[3]);
    if (!left || !right) return std::nullopt;
    if (match[2] == "<<") return *left << *right;
    if (match[2] == "*") return *left * *right;
    if (match[2] == "/") return *left / *right;
    if (match[2] == "-") return *left - *right;
    return *left + *right;
  }
};

std::size_t occurrences(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace

TEST_CASE("docs/reference/configuration.md has every setting as --print-settings prints it") {
  const std::string page = read(COTERIE_CONFIGURATION_DOCUMENT);
  std::istringstream lines(settings_table());
  std::string line;
  std::size_t rows = 0;
  while (std::getline(lines, line)) {
    CAPTURE(line);
    CHECK(page.find(line + "\n") != std::string::npos);
    if (line.starts_with("| `")) ++rows;
  }
  CHECK(rows == all_settings().size() + bucket_settings().size());
  // The page must not list settings that do not exist. Only rows of settings have a dot in their
  // name.
  const std::regex row(R"(\n\| `\w+\.\w+` \|)");
  const auto found = std::distance(std::sregex_iterator(page.begin(), page.end(), row), {});
  CHECK(static_cast<std::size_t>(found) == rows);
}

TEST_CASE("docs/reference/configuration.md states its limits as base/limits.h has them") {
  const std::string page = read(COTERIE_CONFIGURATION_DOCUMENT);
  const Limits limits(read(COTERIE_LIMITS_HEADER));
  CHECK(limits.values.at("key_bytes") == 400);
  CHECK(limits.values.at("stored_key_bytes") == 414);
  CHECK(limits.values.at("overlay_age") == 60000);
  CHECK(limits.values.at("sync_gap") == 1);
  CHECK(limits.values.at("map_bytes_a_node") == std::uint64_t{1} << 40);
  CHECK(limits.values.size() == occurrences(read(COTERIE_LIMITS_HEADER), "\ninline constexpr "));
  const std::string table = page.substr(page.find("| limit | value |"));
  // A row may have several limits. Its values are in the order of its names.
  const std::regex row(R"(\n\| (`[^|]+`) \| ([^|]+) \|[a-z, ]+\| [^|\n]{5,} \|)");
  const std::regex word(R"(\w+)");
  std::size_t rows = 0;
  for (std::sregex_iterator at(table.begin(), table.end(), row), end; at != end; ++at, ++rows) {
    const std::string names = (*at)[1];
    CAPTURE(names);
    std::string values;
    for (std::sregex_iterator name(names.begin(), names.end(), word); name != end; ++name) {
      REQUIRE(limits.values.contains(name->str()));
      if (!values.empty()) values += ", ";
      values += std::to_string(limits.values.at(name->str()));
    }
    CHECK((*at)[2].str() == values);
  }
  CHECK(rows > 0);
  CHECK(rows == occurrences(table, "\n| `"));
}
