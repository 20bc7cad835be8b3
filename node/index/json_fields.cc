#include "node/index/json_fields.h"

#include <simdjson.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/check.h"
#include "node/index/terms.h"
#include "ring/index.h"

namespace coterie::index {
namespace {

namespace dom = simdjson::dom;

constexpr std::size_t kept_parser_bytes = 64U << 10;

void add_scalar(dom::element element, std::vector<Bytes>& out) {
  switch (element.type()) {
    case dom::element_type::STRING:
      return out.push_back(encode_text(element.get_string().value_unsafe()));
    case dom::element_type::INT64:
      return out.push_back(encode_number(element.get_int64().value_unsafe()));
    case dom::element_type::UINT64:
      return out.push_back(encode_number(element.get_uint64().value_unsafe()));
    case dom::element_type::DOUBLE:
      return out.push_back(encode_number(element.get_double().value_unsafe()));
    case dom::element_type::BOOL:
      return out.push_back(encode_truth(element.get_bool().value_unsafe()));
    default:
      return;
  }
}

/// The parser limits the depth of the recursion.
void add_at(dom::element element, std::string_view path, std::vector<Bytes>& out) {
  if (dom::array array; element.get(array) == simdjson::SUCCESS) {
    for (const dom::element each : array) add_at(each, path, out);
    return;
  }
  if (path.empty()) return add_scalar(element, out);
  dom::object object;
  if (element.get(object) != simdjson::SUCCESS) return;
  const std::string_view name = path.substr(0, path.find('.'));
  std::optional<dom::element> found;
  for (const dom::key_value_pair member : object) {
    if (member.key == name) found = member.value;
  }
  if (found) add_at(*found, path.substr(std::min(name.size() + 1, path.size())), out);
}

bool exceeds_64_bits(BytesView number) {
  const bool is_negative = number.starts_with('-');
  const BytesView digits = number.substr(is_negative ? 1 : 0);
  const BytesView most = is_negative ? "9223372036854775808" : "18446744073709551615";
  return digits.find_first_not_of("0123456789") == BytesView::npos &&
         (digits.size() == most.size() ? digits > most : digits.size() > most.size());
}

/// simdjson refuses an integer beyond 64 bits, although it is valid JSON. This function appends an
/// exponent to such integers, so that they are read as floating-point numbers.
Bytes with_long_integers_as_floats(BytesView json) {
  Bytes out;
  for (std::size_t at = 0; at < json.size();) {
    std::size_t end = at + 1;
    if (json[at] == '"') {
      while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2U : 1U;
      ++end;
    } else {
      end = std::max(end, json.find_first_not_of("+-.0123456789eE", at));
    }
    const BytesView token = json.substr(at, end - at);
    out.append(token).append(exceeds_64_bits(token) ? "e0" : "");
    at += token.size();
  }
  return out;
}

}  // namespace

struct JsonFields::Parser {
  simdjson::error_code read(BytesView value) {
    padded.assign(value).append(simdjson::SIMDJSON_PADDING, ' ');
    return library.parse(padded.data(), value.size(), false).get(root);
  }

  dom::parser library;
  Bytes padded;
  dom::element root;
  bool is_json = false;
};

JsonFields::JsonFields() = default;
JsonFields::~JsonFields() = default;

bool JsonFields::parse(BytesView value) {
  if (parser_ == nullptr) parser_ = std::make_unique<Parser>();
  if (value.starts_with("\xef\xbb\xbf")) value.remove_prefix(3);  // a byte order mark
  simdjson::error_code error = parser_->read(value);
  if (error == simdjson::NUMBER_ERROR) error = parser_->read(with_long_integers_as_floats(value));
  // A value must not lose its entries because this node lacks memory.
  check(error != simdjson::MEMALLOC, "there is memory to parse a value");
  parser_->is_json = error == simdjson::SUCCESS;
  return parser_->is_json;
}

void JsonFields::add_values(std::string_view path, std::vector<Bytes>& out) const {
  if (parser_ == nullptr || !parser_->is_json) return;
  add_at(parser_->root, path == whole_value_field ? "" : path, out);
}

void JsonFields::release() {
  if (parser_ != nullptr && parser_->padded.capacity() > kept_parser_bytes) parser_.reset();
}

}  // namespace coterie::index
