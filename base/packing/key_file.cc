#include "base/packing/key_file.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>

#include "base/text/base64.h"

namespace coterie {
namespace {

constexpr std::string_view how_to_make_a_key = "; `openssl rand -hex 32` makes one";

std::optional<SecretKey> parse_secret_key(std::string_view text) {
  SecretKey key{};
  if (text.size() == 2 * key.size()) {
    for (std::size_t i = 0; i < key.size(); ++i) {
      const char* end = text.data() + 2 * i + 2;
      if (std::from_chars(end - 2, end, key[i], 16).ptr != end) return std::nullopt;
    }
    return key;
  }
  const auto bytes = from_base64(text);
  if (!bytes || bytes->size() != key.size()) return std::nullopt;
  std::ranges::transform(*bytes, key.begin(), [](char c) { return static_cast<unsigned char>(c); });
  return key;
}

}  // namespace

Result<std::vector<SecretKey>> parse_key_file(std::string_view text) {
  constexpr std::string_view blanks = " \t\r";
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::vector<SecretKey> keys;
  for (std::size_t number = 1; !text.empty(); ++number) {
    auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(blanks)));
    if (line.empty() || line.front() == '#') continue;
    const auto key = parse_secret_key(line.substr(0, line.find_last_not_of(blanks) + 1));
    if (!key) {
      return fail(ErrorCode::invalid_argument,
                  "line " + std::to_string(number) +
                      " is not a key of 32 bytes in hexadecimal digits or Base64" +
                      std::string(how_to_make_a_key));
    }
    keys.push_back(*key);
  }
  if (keys.empty()) {
    return fail(ErrorCode::invalid_argument, "it holds no key" + std::string(how_to_make_a_key));
  }
  return keys;
}

}  // namespace coterie
