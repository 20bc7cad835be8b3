#include "base/text/text.h"

#include <algorithm>

namespace coterie {

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = lower_letter(c);
  return out;
}

std::string upper_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return out;
}

std::string_view trimmed(std::string_view text, std::string_view blanks) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

std::pair<std::string_view, std::string_view> cut_at(std::string_view text, char separator) {
  const std::size_t at = text.find(separator);
  if (at == std::string_view::npos) return {text, {}};
  return {text.substr(0, at), text.substr(at + 1)};
}

std::vector<std::string_view> pieces_of(std::string_view text, char separator,
                                        std::string_view blanks) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const auto [piece, rest] = cut_at(text, separator);
    if (const auto bare = trimmed(piece, blanks); !bare.empty()) out.push_back(bare);
    text = rest;
  }
  return out;
}

std::string hex_of(BytesView bytes) {
  std::string out(2 * bytes.size(), '0');
  char* next = out.data();
  for (const char c : bytes) {
    *next++ = "0123456789abcdef"[static_cast<unsigned char>(c) >> 4];
    *next++ = "0123456789abcdef"[c & 15];
  }
  return out;
}

std::optional<Bytes> bytes_of_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  Bytes out;
  for (; !text.empty(); text.remove_prefix(2)) {
    const auto byte = whole_number(text.substr(0, 2), 16);
    if (!byte) return std::nullopt;
    out += static_cast<char>(*byte);
  }
  return out;
}

std::string percent_encoded(std::string_view text, Slashes slashes) {
  std::string out;
  for (const char c : text) {
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
        c == '.' || c == '_' || c == '~' || (c == '/' && slashes == Slashes::kept)) {
      out += c;
      continue;
    }
    out += '%';
    out += "0123456789ABCDEF"[static_cast<unsigned char>(c) >> 4];
    out += "0123456789ABCDEF"[c & 15];
  }
  return out;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string out;
  while (text.contains('%')) {
    const auto [plain, rest] = cut_at(text, '%');
    const auto byte = bytes_of_hex(rest.substr(0, 2));
    if (!byte || byte->empty()) return std::nullopt;
    out.append(plain).append(*byte);
    text = rest.substr(2);
  }
  return out.append(text);
}

}  // namespace coterie
