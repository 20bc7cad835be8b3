#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// These functions work on the text of JSON, because a JSON library could round long numbers.

namespace coterie::tool {

/// Reads JSON text character by character. Tracks the nesting depth, and whether the current
/// character is inside a string.
class JsonNesting {
 public:
  void take(char next) {
    if (is_escaped_) {
      is_escaped_ = false;
    } else if (is_in_string_) {
      is_escaped_ = next == '\\';
      is_in_string_ = next != '"';
    } else if (next == '"') {
      is_in_string_ = true;
    } else if (next == '{' || next == '[') {
      ++depth_;
    } else if (next == '}' || next == ']') {
      --depth_;
    }
  }
  [[nodiscard]] std::int64_t depth() const { return depth_; }
  [[nodiscard]] bool is_in_string() const { return is_in_string_; }

 private:
  std::int64_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

struct JsonMember {
  std::string name;
  std::string_view value;  // JSON
};
using JsonMembers = std::vector<JsonMember>;

/// Removes the whitespace between tokens.
[[nodiscard]] std::string compact_json(std::string_view json);
/// Returns the members of an object, or the elements of an array with their indexes as names.
/// `json` must be compact. If it is cut off, so is its last member.
[[nodiscard]] JsonMembers members_of(std::string_view json);
/// Returns the value of the first member with this name, or an empty text.
[[nodiscard]] std::string_view value_named(const JsonMembers& members, std::string_view name);

/// Returns the text of a string, and any other value as it is.
[[nodiscard]] std::string text_of_json(std::string_view json);
/// Returns a JSON string. Bytes that are not UTF-8 are replaced.
[[nodiscard]] std::string json_string(std::string_view text);
/// Returns a decimal number such as "+.50" as JSON, with the same digits: "0.50". Returns nullopt
/// if the text is no such number.
[[nodiscard]] std::optional<std::string> json_number(std::string_view text);
/// Like json_number(), but also takes NaN and the infinities. They become strings.
[[nodiscard]] std::optional<std::string> json_of_float(std::string_view text);

}  // namespace coterie::tool
