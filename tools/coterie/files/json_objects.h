#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "tools/coterie/files/text.h"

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

/// Splits a text into its JSON objects. They may follow each other (JSON lines) or be elements of
/// an array, on one line or on many. Only one object at a time is in memory. The class does not
/// check whether an object is valid JSON.
class JsonObjects {
 public:
  struct Object {
    std::string_view text;
    std::uint64_t line = 0;  // the line on which the object begins
  };

  explicit JsonObjects(Text& text) : text_(text), line_(text.first_line()) {}

  /// Returns the next object, or nullopt at the end. The object is valid until the next call.
  /// Errors: those of Text::read(); `invalid_argument` if the text contains anything other than
  /// objects.
  [[nodiscard]] Result<std::optional<Object>> next();

 private:
  enum class Around : std::uint8_t { nothing_yet, objects, array, end_of_array };

  Result<bool> read_more();
  Result<bool> find_object();
  Result<Object> finish_object();
  [[nodiscard]] std::unexpected<Error> wrong(std::uint64_t line, const std::string& why) const;

  Text& text_;
  std::string_view piece_;  // the unread part of the current chunk of input
  std::string object_;      // buffers an object that spans several chunks of input
  std::uint64_t line_;
  Around around_ = Around::nothing_yet;
};

}  // namespace coterie::tool
