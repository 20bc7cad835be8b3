#include "node/ports/rest/formats/json.h"

#include <algorithm>
#include <exception>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/utf8.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

/// Receives the events of nlohmann's parser. Unlike that library's own tree, it has limits.
class TreeBuilder {
 public:
  bool null() { return add(Json::Kind::null); }
  bool boolean(bool value) { return add(Json::Kind::boolean, value ? "true" : "false"); }
  bool number_integer(std::int64_t value) {
    return add(Json::Kind::integer, std::to_string(value));
  }
  bool number_unsigned(std::uint64_t value) {
    return add(Json::Kind::integer, std::to_string(value));
  }
  bool number_float(double /*value*/, const std::string& text) {
    return add(Json::Kind::fraction, text);
  }
  bool string(std::string& value) { return add(Json::Kind::string, std::exchange(value, {})); }
  static bool binary(nlohmann::json::binary_t& /*value*/) { return false; }
  bool start_object(std::size_t /*size*/) { return open(Json::Kind::object); }
  bool start_array(std::size_t /*size*/) { return open(Json::Kind::array); }
  bool end_object() { return end_array(); }
  bool end_array() {
    if (dropped_levels_ > 0) {
      --dropped_levels_;
    } else {
      open_.pop_back();
    }
    return true;
  }
  bool key(std::string& name) {
    name_ = name;
    return true;
  }
  bool parse_error(std::size_t at, const std::string& /*token*/, const std::exception& /*error*/) {
    error_ = invalid("the body is not valid JSON; see byte " + std::to_string(at)).error();
    return false;
  }

  Result<Json> take(bool is_good, TooDeep too_deep) {
    if (is_too_deep_ && (!is_good || too_deep == TooDeep::refuse)) {
      return fail(ErrorCode::too_large, "a JSON body may have at most " +
                                            std::to_string(limits::rest_json_depth) +
                                            " nested levels");
    }
    if (is_good) return std::move(top_.items.front());
    return std::unexpected(error_);
  }

 private:
  bool add(Json::Kind kind, std::string text = {}) {
    if (dropped_levels_ == 0)
      open_.back()->items.push_back({kind, std::move(name_), std::move(text)});
    name_.clear();
    return ++values_ <= limits::rest_json_values;
  }
  bool open(Json::Kind kind) {
    const bool has_room = add(kind);
    if (open_.size() > limits::rest_json_depth) {
      is_too_deep_ = true;
      ++dropped_levels_;
    } else {
      open_.push_back(&open_.back()->items.back());
    }
    return has_room;
  }

  Json top_;
  std::vector<Json*> open_ = {&top_};
  std::string name_;
  std::size_t values_ = 0;
  std::size_t dropped_levels_ = 0;  // the open arrays and objects that are not in `open_`
  bool is_too_deep_ = false;
  Error error_{
      .code = ErrorCode::too_large,
      .message = "a JSON body may have " + std::to_string(limits::rest_json_values) + " values"};
};

}  // namespace

Result<Json> parse_json(BytesView text, TooDeep too_deep) {
  // The parser would take a zero byte for the end of the text.
  if (text.contains('\0')) return invalid("the body is not valid JSON; it has a zero byte");
  TreeBuilder builder;
  return builder.take(nlohmann::json::sax_parse(text.begin(), text.end(), &builder), too_deep);
}

std::optional<Bytes> bytes_in(const Json& value) {
  if (value.kind == Json::Kind::string) return value.text;
  const bool is_encoded = value.items.size() == 1 && value.items[0].name == "base64" &&
                          value.items[0].kind == Json::Kind::string;
  return is_encoded ? from_any_base64(value.items[0].text) : std::nullopt;
}

Fields::Fields(const Json& object, std::string place) : object_(object), place_(std::move(place)) {
  if (object.kind == Json::Kind::object) return;
  mistake_ = invalid((place_.empty() ? "the body" : place_) + " must be a JSON object").error();
}

const Json* Fields::find(std::string_view name) {
  const auto found = std::ranges::find(object_.items, name, &Json::name);
  if (found == object_.items.end()) return nullptr;
  used_.push_back(&*found);
  return found->kind == Json::Kind::null ? nullptr : &*found;
}

const Json& Fields::need(std::string_view name) {
  static const Json missing;
  const Json* found = find(name);
  if (found == nullptr) complain(name, "is missing");
  return found == nullptr ? missing : *found;
}

std::string Fields::word(std::string_view name) {
  const Json& value = need(name);
  if (value.kind != Json::Kind::string) complain(name, "must be a string");
  return value.text;
}

Bytes Fields::bytes(std::string_view name) {
  auto decoded = bytes_in(need(name));
  if (!decoded) complain(name, R"(must be a string, or {"base64": "..."} with valid Base64)");
  return std::move(decoded).value_or("");
}

std::int64_t Fields::number(std::string_view name, std::int64_t least, std::int64_t most) {
  const auto value = whole_number<std::int64_t>(need(name).text);
  if (value && *value >= least && *value <= most) return *value;
  complain(name,
           "must be a whole number from " + std::to_string(least) + " to " + std::to_string(most));
  return least;
}

bool Fields::truth(std::string_view name) {
  const Json& value = need(name);
  if (value.kind != Json::Kind::boolean) complain(name, "must be true or false");
  return value.text == "true";
}

std::span<const Json> Fields::list(std::string_view name, std::size_t least, std::size_t most) {
  const Json& value = need(name);
  const std::size_t size = value.items.size();
  const bool is_list = value.kind == Json::Kind::array;
  if (is_list && size >= least && size <= most) return value.items;
  complain(name,
           "must be a list of " + std::to_string(least) + " to " + std::to_string(most) +
               " objects" + (is_list ? "; it has " + std::to_string(size) : ""),
           is_list && size > most ? ErrorCode::too_large : ErrorCode::invalid_argument);
  return {};
}

std::string Fields::place_of(std::string_view name) const {
  return (place_.empty() ? "" : place_ + '.') + std::string(name.substr(0, 100));
}

void Fields::complain(std::string_view name, std::string_view words, ErrorCode code) {
  if (!mistake_)
    mistake_ = Error{.code = code, .message = place_of(name) + ' ' + std::string(words)};
}

Result<void> Fields::finish() {
  for (const Json& field : object_.items) {
    if (mistake_) break;
    if (std::ranges::count(used_, &field) > 0) continue;
    complain(field.name, "is unknown, does not apply here, or is given twice");
  }
  if (mistake_) return std::unexpected(*mistake_);
  return {};
}

void JsonWriter::separate() {
  if (!out_.empty() && !std::string_view("{[:\n").contains(out_.back())) out_ += ',';
}

JsonWriter& JsonWriter::key(std::string_view name) {
  separate();
  out_.append("\"").append(name).append("\":");
  return *this;
}

JsonWriter& JsonWriter::open(char bracket) {
  separate();
  return close(bracket);
}

JsonWriter& JsonWriter::close(char bracket) {
  out_ += bracket;
  return *this;
}

JsonWriter& JsonWriter::raw(std::string_view json) {
  separate();
  out_ += json;
  return *this;
}

void JsonWriter::quote(std::string_view words, bool keeps_high_bytes) {
  open('"');
  const char* plain = words.data();  // the start of the bytes that are not appended yet
  const char* const end = plain + words.size();
  for (const char* at = plain; at != end; ++at) {
    const auto byte = static_cast<unsigned char>(*at);
    if (byte >= ' ' && byte != '"' && byte != '\\' && (byte < 128 || keeps_high_bytes)) continue;
    out_.append(plain, at);
    plain = at + 1;
    if (byte < ' ') {
      out_.append("\\u00").append(hex_of({at, 1}));
    } else if (byte < 128) {
      out_.append(1, '\\').append(1, *at);
    } else {
      out_ += '?';
    }
  }
  out_.append(plain, end);
  close('"');
}

JsonWriter& JsonWriter::text(std::string_view words) {
  quote(words, is_utf8(words));
  return *this;
}

JsonWriter& JsonWriter::bytes(BytesView data) {
  if (!is_utf8(data)) return open('{').key("base64").text(to_base64(data)).close('}');
  quote(data, true);
  return *this;
}

JsonWriter& JsonWriter::number(std::uint64_t value) {
  constexpr std::uint64_t exact_most = (std::uint64_t{1} << 53) - 1;
  return raw(std::to_string(std::min(value, exact_most)));
}

}  // namespace coterie::rest
