#pragma once

#include <string>
#include <string_view>

#include "base/utf8.h"

namespace coterie::tool {

/// Returns `text` in a form that cannot give orders to a terminal. The bytes of control characters
/// become \xNN, except those in `kept`. So do all bytes above 127 if the text is not UTF-8.
[[nodiscard]] inline std::string printable(std::string_view text, std::string_view kept = {}) {
  const bool is_text = is_utf8(text);
  const auto byte_at = [text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  // UTF-8 writes the control characters U+0080 to U+009F as 0xc2 and a second byte.
  const auto begins_control = [&](std::size_t i) {
    return byte_at(i) == 0xc2 && byte_at(i + 1) < 0xa0;
  };
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const unsigned char byte = byte_at(i);
    const bool is_escaped = byte < 0x80
                                ? (byte < 0x20 || byte == 0x7f) && !kept.contains(text[i])
                                : !is_text || begins_control(i) || (i > 0 && begins_control(i - 1));
    if (is_escaped) {
      out += {'\\', 'x', "0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
    } else {
      out += text[i];
    }
  }
  return out;
}

/// Returns the start of `text`, quoted for use in an error message. Unprintable bytes are escaped
/// as \xNN.
[[nodiscard]] inline std::string excerpt(std::string_view text) {
  constexpr std::size_t most = 40;
  std::string_view shown = text.substr(0, most);
  const bool is_text = is_utf8(text);
  while (is_text && !is_utf8(shown)) shown.remove_suffix(1);
  return '"' + printable(shown) + (shown.size() < text.size() ? "...\"" : "\"");
}

}  // namespace coterie::tool
