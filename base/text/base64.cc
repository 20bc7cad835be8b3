#include "base/text/base64.h"

#include <algorithm>
#include <cstdint>

namespace coterie {
namespace {

constexpr std::string_view alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

std::string to_base64(BytesView bytes) {
  std::string out;
  out.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    std::uint32_t bits = 0;
    for (std::size_t j = 0; j < 3; ++j) {
      const std::uint32_t byte =
          i + j < bytes.size() ? static_cast<unsigned char>(bytes[i + j]) : 0U;
      bits = bits << 8 | byte;
    }
    for (std::size_t j = 0; j < 4; ++j) {
      const bool is_padding = i + j > bytes.size();
      out += is_padding ? '=' : alphabet[bits >> (18 - 6 * j) & 63];
    }
  }
  return out;
}

std::optional<Bytes> from_base64(std::string_view text) {
  Bytes out;
  std::uint32_t bits = 0;
  unsigned held = 0;
  std::string_view body = text;
  while (!body.empty() && body.back() == '=') body.remove_suffix(1);
  for (const char c : body) {
    const auto digit = alphabet.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | static_cast<std::uint32_t>(digit);
    held += 6;
    if (held < 8) continue;
    held -= 8;
    out += static_cast<char>(static_cast<unsigned char>(bits >> held));
    bits &= (1U << held) - 1;
  }
  // Re-encode and compare, to reject wrong padding and stray bits.
  if (to_base64(out) != text) return std::nullopt;
  return out;
}

std::string to_url_base64(BytesView bytes) {
  std::string out = to_base64(bytes);
  std::erase(out, '=');
  std::ranges::replace(out, '+', '-');
  std::ranges::replace(out, '/', '_');
  return out;
}

std::optional<Bytes> from_any_base64(std::string_view text) {
  std::string usual(text);
  for (char& letter : usual) {
    // In a query, a plus sign that was not encoded has become a space.
    if (letter == '-' || letter == ' ') letter = '+';
    if (letter == '_') letter = '/';
  }
  if (!usual.ends_with('=')) usual.append((4 - usual.size() % 4) % 4, '=');
  return from_base64(usual);
}

}  // namespace coterie
