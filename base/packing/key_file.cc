#include "base/packing/key_file.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/text/base64.h"
#include "base/text/text.h"

namespace coterie {
namespace {

constexpr std::string_view how_to_make_a_key = "; `openssl rand -hex 32` makes one";

std::optional<SecretKey> parse_secret_key(std::string_view text) {
  SecretKey key{};
  const auto bytes = text.size() == 2 * key.size() ? bytes_of_hex(text) : from_base64(text);
  if (!bytes || bytes->size() != key.size()) return std::nullopt;
  std::ranges::transform(*bytes, key.begin(), [](char c) { return static_cast<unsigned char>(c); });
  return key;
}

}  // namespace

Result<std::vector<SecretKey>> parse_key_file(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::vector<SecretKey> keys;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto [first, rest] = cut_at(text, '\n');
    text = rest;
    const auto line = trimmed(first, " \t\r");
    if (line.empty() || line.front() == '#') continue;
    const auto key = parse_secret_key(line);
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
