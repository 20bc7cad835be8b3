#include "node/index/field_values.h"

#include <string_view>
#include <utility>

#include "node/index/field_types.h"
#include "node/index/terms.h"

namespace coterie::index {
namespace {

Content content_of(const Index& index, std::size_t field, BytesView value) {
  const auto text = index.type_of(field) == FieldType::any ? text_in(value) : std::nullopt;
  if (!text) return Content::other;
  if (is_json_number(*text)) return Content::number_text;
  return text->size() > 4 && (*text)[4] == '-' && time_in(*text) ? Content::time_text
                                                                 : Content::text;
}

/// Sets `out` to the values that a field has at `path`, and returns what they are.
Content read_field(const JsonFields& json, const Index& index, std::size_t field,
                   JsonFields::Place from, std::vector<Bytes>& out) {
  const std::size_t skipped = index.is_in_element(field) ? index.same_element.size() + 1 : 0;
  auto others = json.add_values(std::string_view(index.fields[field]).substr(skipped), out, from);
  if (const FieldType type = index.type_of(field); type != FieldType::any) {
    for (Bytes& value : out) value = with_type(type, std::move(value)).value_or(Bytes());
    if (std::erase(out, Bytes()) > 0) others.has_unfit = true;
  }
  if (!out.empty()) return content_of(index, field, out.front());
  if (others.has_null) out.push_back(encode_null());
  return others.has_unfit ? Content::unfit : Content::other;
}

void add_combinations(const FieldValues& values, std::size_t row, std::size_t field,
                      std::size_t fields, BytesView head, std::vector<Bytes>& terms) {
  for (const Bytes& value : values.at(row, field)) {
    const std::size_t room = limits::index_entry_term_bytes - head.size();
    Bytes term;
    term.reserve(head.size() + std::min(value.size(), room));
    term.append(head);
    term.append(value, 0, room);
    if (field + 1 == fields) {
      terms.push_back(std::move(term));
    } else {
      add_combinations(values, row, field + 1, fields, term, terms);
    }
  }
}

/// Returns the number of terms in a row, or limits::index_terms + 1 if there are more.
std::size_t terms_in_row(const FieldValues& values, std::size_t row, std::size_t fields) {
  std::size_t count = 1;
  for (std::size_t field = 0; field < fields; ++field) {
    count = std::min(count * values.at(row, field).size(), limits::index_terms + 1);
  }
  return count;
}

}  // namespace

FieldValues FieldValues::of(const JsonFields& json, const Index& index, std::size_t fields) {
  FieldValues out;
  for (std::size_t field = 0; field < fields; ++field) {
    if (index.is_in_element(field)) continue;
    out.contents.at(field) = read_field(json, index, field, 0, out.common.at(field));
  }
  out.finish(fields);
  const auto places = index.same_element.empty() ? std::vector<JsonFields::Place>()
                                                 : json.objects_at(index.same_element);
  for (const JsonFields::Place element : places) {
    Row row;
    for (std::size_t field = 0; field < fields; ++field) {
      if (!index.is_in_element(field)) continue;
      const Content content = read_field(json, index, field, element, row.at(field));
      out.contents.at(field) = std::max(out.contents.at(field), content);
      make_set(row.at(field));
    }
    if (out.elements.empty() || row != out.elements.back()) out.elements.push_back(std::move(row));
  }
  std::sort(out.elements.begin(), out.elements.end());
  out.elements.erase(std::unique(out.elements.begin(), out.elements.end()), out.elements.end());
  bool is_listed = false;
  for (std::size_t row = 0; row < out.rows(); ++row)
    is_listed = is_listed || !out.at(row, 0).empty();
  for (std::size_t field = 1; field < fields; ++field) {
    bool is_null = out.contents.at(field) == Content::other;
    for (std::size_t row = 0; is_null && row < out.rows(); ++row) {
      is_null = out.at(row, field).front() == encode_null();
    }
    if (is_null) out.contents.at(field) = Content::null;
    if (!is_listed) out.contents.at(field) = Content::other;
  }
  return out;
}

void FieldValues::add_text(const Index& index, std::size_t field, BytesView text) {
  auto value = with_type(index.type_of(field), encode_text(text));
  contents.at(field) = value ? content_of(index, field, *value) : Content::unfit;
  if (value) common.at(field).push_back(*std::move(value));
}

void FieldValues::finish(std::size_t fields) {
  for (std::size_t field = 0; field < fields; ++field) {
    make_set(common.at(field));
    if (field > 0 && common.at(field).empty()) common.at(field).push_back(encode_null());
  }
}

bool FieldValues::has_null() const {
  return std::ranges::any_of(common, [](const std::vector<Bytes>& all) {
    return !all.empty() && all.front() == encode_null();
  });
}

bool FieldValues::is_wide(std::size_t fields) const {
  std::size_t terms = 0;
  for (std::size_t row = 0; row < rows(); ++row) terms += terms_in_row(*this, row, fields);
  if (terms <= longest_terms_most || terms > limits::index_terms) return terms > longest_terms_most;
  std::size_t bytes = 0;
  for (std::size_t row = 0; row < rows(); ++row) {
    const std::size_t of_row = terms_in_row(*this, row, fields);
    for (std::size_t field = 0; of_row > 0 && field < fields; ++field) {
      for (const Bytes& value : at(row, field)) {
        bytes += std::min(value.size(), limits::index_entry_term_bytes) *
                 (of_row / at(row, field).size());
      }
    }
  }
  return bytes > term_bytes_most;
}

void FieldValues::add_entry_terms(const Index& index, std::size_t fields,
                                  std::vector<Bytes>& terms) const {
  const auto has_long = [](const std::vector<Bytes>& all) {
    return std::ranges::any_of(all, is_long_integer);
  };
  if (!index.has_exact_entries && std::ranges::any_of(common, has_long)) {
    // Round each value only once. Such an index has no elements.
    FieldValues listed{.common = common};
    for (std::vector<Bytes>& all : listed.common) std::ranges::transform(all, all.begin(), rounded);
    return add_combinations(listed, 0, 0, fields, {}, terms);
  }
  for (std::size_t row = 0; row < rows(); ++row) add_combinations(*this, row, 0, fields, {}, terms);
}

}  // namespace coterie::index
