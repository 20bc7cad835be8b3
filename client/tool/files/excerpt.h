#pragma once

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <string_view>

#include "base/utf8.h"

namespace coterie::tool {

/// Returns the start of `text`, quoted for use in an error message. Unprintable bytes are escaped
/// as \xNN.
[[nodiscard]] inline std::string excerpt(std::string_view text) {
  constexpr std::size_t most = 40;
  std::string_view shown = text.substr(0, most);
  const bool is_text = is_utf8(text);
  while (is_text && !is_utf8(shown)) shown.remove_suffix(1);
  std::string out = "\"";
  for (const char byte : shown) {
    const auto value = static_cast<unsigned char>(byte);
    if (value >= 0x20 && value != 0x7f && (value < 0x80 || is_text)) {
      out.push_back(byte);
    } else {
      std::array<char, 5> code{};
      std::snprintf(code.data(), code.size(), "\\x%02x", value);
      out += code.data();
    }
  }
  return out + (shown.size() < text.size() ? "...\"" : "\"");
}

}  // namespace coterie::tool
