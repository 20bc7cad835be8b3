#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace coterie {

// These three functions change only ASCII letters.
[[nodiscard]] constexpr char lower_letter(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
[[nodiscard]] std::string lower_case(std::string_view text);
[[nodiscard]] std::string upper_case(std::string_view text);

/// Removes the characters of `blanks` at both ends.
[[nodiscard]] std::string_view trimmed(std::string_view text, std::string_view blanks = " \t");
/// Returns the trimmed pieces between the separators, without empty ones.
[[nodiscard]] std::vector<std::string_view> pieces_of(std::string_view text, char separator,
                                                      std::string_view blanks = " \t");
/// Returns the text before and after the first separator. If there is none, all text is before it.
[[nodiscard]] std::pair<std::string_view, std::string_view> cut_at(std::string_view text,
                                                                   char separator);

/// Returns nullopt unless all of `text` is a number that fits the type, without spaces or "+".
template <class Number = std::uint64_t>
[[nodiscard]] std::optional<Number> whole_number(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

[[nodiscard]] std::string hex_of(BytesView bytes);
[[nodiscard]] std::optional<Bytes> bytes_of_hex(std::string_view text);

enum class Slashes : std::uint8_t { kept, encoded };
/// Encodes all bytes but letters, digits and `-._~`.
[[nodiscard]] std::string percent_encoded(std::string_view text,
                                          Slashes slashes = Slashes::encoded);
/// Returns nullopt if two hexadecimal digits do not follow a percent sign.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);

}  // namespace coterie
