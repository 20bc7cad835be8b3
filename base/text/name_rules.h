#pragma once

#include <algorithm>
#include <cctype>
#include <string_view>

#include "base/limits/account_limits.h"
#include "base/utf8.h"

/// The rules for names and keys that both settings and requests can give.
namespace coterie {

[[nodiscard]] inline bool is_user_name(std::string_view text) {
  const auto is_plain = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !text.empty() && text.size() <= limits::user_name_bytes && is_plain(text[0]) &&
         std::ranges::all_of(text,
                             [&](char c) { return is_plain(c) || BytesView("._-@").contains(c); });
}

[[nodiscard]] inline bool is_s3_bucket_name(std::string_view name) {
  const auto consists_of = [name](std::string_view letters) {
    return name.find_first_not_of(letters) == std::string_view::npos;
  };
  const Bytes dotted = '.' + Bytes(name) + '.';
  return name.size() >= 3 && name.size() <= 63 &&
         consists_of("abcdefghijklmnopqrstuvwxyz0123456789.-") && !dotted.contains("..") &&
         !dotted.contains(".-") && !dotted.contains("-.") &&
         !(consists_of("0123456789.") && std::ranges::count(name, '.') == 3);
}

inline constexpr const char* access_key_rule =
    "3 to 128 characters of ASCII, without spaces, commas or colons";
/// A comma or a colon would end the key in the header Authorization.
[[nodiscard]] inline bool is_access_key(std::string_view text) {
  const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && c != ',' && c != ':'; };
  return text.size() >= 3 && text.size() <= 128 && std::ranges::all_of(text, is_allowed);
}

/// The ids of the keys that the console makes begin with this. Other ids cannot have a colon.
inline constexpr std::string_view console_key_prefix = "console:";

inline constexpr const char* secret_rule = "one line of UTF-8 with 8 to 1024 bytes";
/// Returns true if the text may be a password, or the secret of an access key.
[[nodiscard]] inline bool is_secret_line(std::string_view text) {
  return text.size() >= limits::password_bytes_least && text.size() <= limits::password_bytes &&
         is_utf8(text) && !text.contains('\n') && !text.contains('\r') && !text.contains('\0');
}

}  // namespace coterie
