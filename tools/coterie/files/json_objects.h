#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "tools/coterie/dumps/json_text.h"
#include "tools/coterie/files/text.h"

namespace coterie::tool {

/// Splits a text into its JSON objects. They may follow each other (JSON lines) or be elements of
/// an array, on one line or on many. Only one object at a time is in memory. The class does not
/// check whether an object is valid JSON.
class JsonObjects {
 public:
  struct Object {
    std::string_view text;
    std::uint64_t line = 0;  // the line on which the object begins
  };

  /// `list` is empty, or the path of an array, such as "rows" in {"rows":[{...},{...}]}. With a
  /// path, next() returns the objects inside that array. The outer object is called the *wrapper*.
  JsonObjects(Text& text, std::string list)
      : text_(text), line_(text.first_line()), list_(std::move(list)) {}

  /// Returns the next object, or nullopt at the end. The object is valid until the next call.
  /// Errors: those of Text::read(); `invalid_argument` if the text contains anything other than
  /// objects.
  [[nodiscard]] Result<std::optional<Object>> next();

  /// Returns the last wrapper, compact and with an empty list.
  [[nodiscard]] const std::string& wrapper() const { return last_wrapper_; }

 private:
  enum class Around : std::uint8_t { nothing_yet, objects, array, end_of_array };

  Result<bool> read_more();
  Result<bool> find_object();
  Result<bool> find_listed_object();
  Result<void> take_from_wrapper(char next);
  Result<Object> finish_object();
  [[nodiscard]] std::unexpected<Error> wrong(std::uint64_t line, const std::string& why) const;

  Text& text_;
  std::string_view piece_;  // the unread part of the current chunk of input
  std::string object_;      // buffers an object that spans several chunks of input
  std::uint64_t line_;
  Around around_ = Around::nothing_yet;

  struct Wrapper {
    std::string text;  // without the objects of the list
    JsonNesting nesting;
    std::size_t last_string = 0;     // where it begins in `text`
    std::vector<std::string> names;  // of the members that are being read, by their depth
    bool is_in_list = false;
    bool has_list = false;
  };
  std::string list_;
  Wrapper wrapper_;
  std::string last_wrapper_;
};

}  // namespace coterie::tool
