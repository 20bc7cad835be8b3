#include "node/ports/admin/api/merging_values.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/admin/api/json.h"

namespace coterie::admin {
namespace {

constexpr std::size_t shown_entries = 8;
constexpr std::size_t shown_text_bytes = 40;

std::string text_in_words(BytesView text) {
  return one_line(std::string(text.substr(0, shown_text_bytes))) +
         (text.size() > shown_text_bytes ? "..." : "");
}

std::string field_in_words(const merging::Field& field) {
  return text_in_words(field.name) + ": " +
         (field.is_counter ? std::string(field.value) : text_in_words(field.value));
}

template <class Entry, class InWords>
std::string entries_in_words(const Result<std::vector<Entry>>& entries, InWords in_words) {
  if (!entries) return entries.error().message;
  const std::size_t shown = std::min(entries->size(), shown_entries);
  std::string out;
  for (std::size_t i = 0; i < shown; ++i) out += (i == 0 ? "" : ", ") + in_words((*entries)[i]);
  if (shown < entries->size()) out += " and " + std::to_string(entries->size() - shown) + " more";
  return out;
}

}  // namespace

std::string value_in_words(const wire::SiblingView& value) {
  if (value.type == wire::ValueType::set) {
    return "[" + entries_in_words(merging::decode_set(value.value), text_in_words) + "]";
  }
  if (value.type == wire::ValueType::map) {
    return "{" + entries_in_words(merging::decode_map(value.value), field_in_words) + "}";
  }
  return value.type == wire::ValueType::text ? text_in_words(value.value)
                                             : std::string(value.value);
}

}  // namespace coterie::admin
