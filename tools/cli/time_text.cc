#include "tools/cli/time_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <string>
#include <utility>

#include "base/limits.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr std::array<std::pair<std::string_view, milliseconds>, 5> units = {
    {{"ms", 1ms}, {"s", 1s}, {"m", 1min}, {"h", 1h}, {"d", 24h}}};

std::unexpected<Error> wrong(std::string_view text, const char* why) {
  return fail(ErrorCode::invalid_argument, "\"" + std::string(text.substr(0, 20)) + "\" " + why);
}

}  // namespace

Result<milliseconds> parse_time(std::string_view text, milliseconds unit) {
  double number = 0;
  const char* const end = text.data() + text.size();
  const bool has_digit = !text.empty() && text[0] >= '0' && text[0] <= '9';
  const auto [rest, error] = std::from_chars(text.data(), end, number, std::chars_format::fixed);
  const std::string_view name(rest, end);
  const auto* const named = std::ranges::find(units, name, &decltype(units)::value_type::first);
  const bool is_time = has_digit && (name.empty() || named != units.end());
  if (!is_time) return wrong(text, "is not a time; write it like 5s, 10m, 1h or 7d");
  const milliseconds counted = name.empty() ? unit : named->second;
  const double time = number * static_cast<double>(counted.count());
  if (error != std::errc{} || time > static_cast<double>(limits::time_to_live_most.count())) {
    return wrong(text, "is longer than a century");
  }
  const milliseconds out(std::llround(time));
  if (out == 0ms && number > 0) return wrong(text, "is shorter than a millisecond");
  return out;
}

std::string time_text(milliseconds time) {
  const auto* unit = &units[0];
  for (const auto& larger : units) {
    if (time > 0ms && time % larger.second == 0ms) unit = &larger;
  }
  return std::to_string(time / unit->second) + std::string(unit->first);
}

bool is_bare_number(std::string_view text) {
  return text.find_first_not_of("0123456789.") == std::string_view::npos &&
         text.find_first_not_of("0.") != std::string_view::npos;
}

}  // namespace coterie::tool
