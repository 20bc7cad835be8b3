#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/error.h"
#include "client/options.h"

namespace coterie::tool {

inline constexpr std::array<std::pair<std::string_view, std::uint8_t>, 4> quorum_names = {
    {{"quorum", client::Quorum::quorum},
     {"all", client::Quorum::all},
     {"local", client::Quorum::local},
     {"each", client::Quorum::each}}};

/// Reads the value of --r or --w. An empty text stands for the bucket's setting.
[[nodiscard]] inline Result<client::Quorum> parse_quorum(const std::string& text) {
  if (text.empty()) return client::Quorum{};
  for (const auto& [name, count] : quorum_names) {
    if (text == name) return client::Quorum{count};
  }
  if (text.size() == 1 && text[0] >= '1' && text[0] <= '9') {
    return client::Quorum{static_cast<std::uint8_t>(text[0] - '0')};
  }
  return fail(
      ErrorCode::invalid_argument,
      "\"" + text + "\" is not a number of owners; give 1 to 9, quorum, all, local or each");
}

}  // namespace coterie::tool
