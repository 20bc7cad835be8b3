#include "tools/coterie/files/json_objects.h"

#include <nlohmann/json.hpp>

#include "base/utf8.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/sizes.h"

namespace coterie::tool {

Result<std::optional<JsonObjects::Object>> JsonObjects::next() {
  object_.clear();
  const auto found = list_.empty() ? find_object() : find_listed_object();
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

/// Skips everything before the next object of a list. Returns false if there is none.
Result<bool> JsonObjects::find_listed_object() {
  for (;;) {
    if (wrapper_.text.empty()) {
      if (auto found = find_object(); !found || !*found) return found;
    }
    if (piece_.empty()) {
      const auto more = read_more();
      if (!more) return more;
      if (!*more) return wrong(line_, "the file ends within an object, so it is cut off");
    }
    const char next = piece_.front();
    if (wrapper_.is_in_list && next == '{') return true;
    if (!wrapper_.is_in_list || next == ']') {
      if (auto good = take_from_wrapper(next); !good) return std::unexpected(good.error());
    } else if (!std::string_view(", \t\r\n").contains(next)) {
      return wrong(line_, "expected a JSON object in the list " + excerpt(list_) + ", but found " +
                              excerpt(piece_.substr(0, piece_.find_first_of("\r\n"))));
    }
    if (next == '\n') ++line_;
    piece_.remove_prefix(1);
  }
}

Result<void> JsonObjects::take_from_wrapper(char next) {
  auto& [text, nesting, last_string, names, is_in_list, has_list] = wrapper_;
  const bool is_token = !nesting.is_in_string();
  if (is_token && std::string_view(" \t\r\n").contains(next)) {
    // A blank must not let two words become one.
    if (!text.ends_with(' ')) text += ' ';
    return {};
  }
  if (text.size() > wrapper_bytes_most) {
    return wrong(line_, "the object is long, and no list " + excerpt(list_) + " is here");
  }
  is_in_list = false;
  if (is_token && next == '"') last_string = text.size();
  if (is_token && next == ':') {
    names.back() = text_of_json(compact_json(std::string_view(text).substr(last_string)));
    last_string = text.size();
  }
  if (is_token && next == '[' && names.size() <= list_.size()) {
    std::string path;
    for (const std::string& name : names) path += '.' + name;
    is_in_list = path == '.' + list_;
    has_list |= is_in_list;
  }
  text += next;
  nesting.take(next);
  names.resize(static_cast<std::size_t>(nesting.depth()));
  if (!names.empty()) return {};
  if (!nlohmann::json::accept(text)) return wrong(line_, "the object that ends here is not JSON");
  last_wrapper_ = compact_json(text);
  if (!has_list) {
    return wrong(line_, "the object " + excerpt(last_wrapper_) + " has no list " + excerpt(list_));
  }
  wrapper_ = {};
  return {};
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
