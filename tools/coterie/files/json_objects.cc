#include "tools/coterie/files/json_objects.h"

#include "base/utf8.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/sizes.h"

namespace coterie::tool {

Result<std::optional<JsonObjects::Object>> JsonObjects::next() {
  object_.clear();
  const auto found = find_object();
  if (!found) return std::unexpected(found.error());
  if (!*found) return std::nullopt;
  auto object = finish_object();
  if (!object) return std::unexpected(object.error());
  if (!is_utf8(object->text)) {
    return wrong(object->line, std::string("it is not UTF-8. ") + encoding_help);
  }
  return *object;
}

/// Reads the next chunk of the input. Returns false at the end of the input.
Result<bool> JsonObjects::read_more() {
  const auto got = text_.read();
  if (!got) return std::unexpected(got.error());
  piece_ = *got;
  return !piece_.empty();
}

/// Skips everything before the next object. Returns false if there is none.
Result<bool> JsonObjects::find_object() {
  for (;;) {
    if (piece_.empty()) {
      const auto more = read_more();
      if (!more) return more;
      if (*more) continue;
      if (around_ == Around::array) return wrong(line_, "the file ends within an array");
      return false;
    }
    const char next = piece_.front();
    if (next == '{' && around_ != Around::end_of_array) {
      if (around_ == Around::nothing_yet) around_ = Around::objects;
      return true;
    }
    if (next == '[' && around_ == Around::nothing_yet) {
      around_ = Around::array;
    } else if (next == ']' && around_ == Around::array) {
      around_ = Around::end_of_array;
    } else if (next == '\n') {
      ++line_;
    } else if (next != ' ' && next != '\t' && next != '\r' &&
               (next != ',' || around_ != Around::array)) {
      return wrong(line_, "expected a JSON object, but found " +
                              excerpt(piece_.substr(0, piece_.find_first_of("\r\n"))));
    }
    piece_.remove_prefix(1);
  }
}

Result<JsonObjects::Object> JsonObjects::finish_object() {
  const std::uint64_t begin = line_;
  JsonNesting nesting;
  for (;;) {
    for (std::size_t i = 0; i < piece_.size(); ++i) {
      nesting.take(piece_[i]);
      if (piece_[i] == '\n') ++line_;
      if (nesting.depth() > 0) continue;
      std::string_view text = piece_.substr(0, i + 1);
      if (!object_.empty()) text = object_.append(text);
      piece_.remove_prefix(i + 1);
      return Object{.text = text, .line = begin};
    }
    object_.append(piece_);
    if (object_.size() > record_text_most) {
      return wrong(begin, "the object that begins here is too long for a record");
    }
    const auto more = read_more();
    if (!more) return std::unexpected(more.error());
    if (!*more) return wrong(begin, "the object that begins here does not end");
  }
}

std::unexpected<Error> JsonObjects::wrong(std::uint64_t line, const std::string& why) const {
  return fail(ErrorCode::invalid_argument,
              text_.name() + ", line " + std::to_string(line) + ": " + why);
}

}  // namespace coterie::tool
