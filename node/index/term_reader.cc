#include "node/index/term_reader.h"

#include <algorithm>
#include <string>

#include "base/planted.h"
#include "base/wire/merging.h"
#include "storage/merging/elements.h"

namespace coterie::index {
namespace {

/// Adds the term of a member of a set, or of a text field of a map.
void add_element(const merging::Element& element, const Index& index, Terms& terms) {
  const std::string& field = index.fields.front();
  const bool is_member = element.kind == merging::ElementKind::member;
  const bool is_field = element.kind == merging::ElementKind::text && element.slot.name == field;
  if (field == whole_value_field ? !is_member : !is_field) return;
  terms.all.push_back(encode_text(is_member ? element.slot.name : element.body));
  if (terms.all.back().size() > limits::index_entry_term_bytes) {
    terms.all.back().resize(limits::index_entry_term_bytes);
  }
}

/// The terms of one JSON value may have this many bytes in all. Long fields count as cut.
constexpr std::size_t term_bytes_most = 512U << 10;
constexpr std::size_t longest_terms_most = term_bytes_most / limits::index_entry_term_bytes;

bool has_too_many_terms(const FieldValues& values, std::size_t fields) {
  const std::size_t terms = count_terms(values, fields);
  if (terms <= longest_terms_most) return false;
  std::size_t bytes = 0;
  for (std::size_t field = 0; field < fields; ++field) {
    std::size_t of_field = 0;
    for (const Bytes& value : values.at(field))
      of_field += std::min(value.size(), limits::index_entry_term_bytes);
    bytes += of_field * terms / values.at(field).size();
  }
  return terms > limits::index_terms || bytes > term_bytes_most;
}

/// Returns true if a JSON value with so many commas may have too many terms. The fields give the
/// most terms if they have arrays of the same length.
bool may_be_wide(std::size_t commas, std::size_t fields) {
  std::size_t terms = 1;
  for (std::size_t i = 0; i < fields && terms <= longest_terms_most; ++i) {
    terms *= commas / fields + 2;
  }
  return terms > longest_terms_most;
}

std::size_t bytes_in(const std::vector<Bytes>& terms, const Index& index) {
  constexpr std::size_t usual_entry_bytes = 64;  // without the term
  std::size_t bytes = terms.size() * usual_entry_bytes;
  if (index.form == TermForm::hashed) return bytes;
  for (const Bytes& term : terms) bytes += term.size();
  return bytes;
}

/// For a planted bug.
bool has_newer_rival(const Record& record, const Sibling& sibling, bool is_merging) {
  return std::ranges::any_of(record.siblings, [&](const Sibling& other) {
    return other.timestamp > sibling.timestamp &&
           (!is_merging || merging::element_of(other).slot == merging::element_of(sibling).slot);
  });
}

}  // namespace

FieldValues TermReader::parsed_fields(const Index& index, std::size_t fields) const {
  FieldValues out;
  for (std::size_t field = 0; field < fields; ++field) {
    json_.add_values(index.fields[field], out.at(field));
    make_set(out.at(field));
  }
  return out;
}

std::vector<Terms> TermReader::terms_of(const Record& record, const Bucket& bucket,
                                        std::span<const Index* const> indexes) {
  std::vector<Terms> out(indexes.size());
  for (const Sibling& sibling : record.siblings) {
    if (is_planted("index only winners") && has_newer_rival(record, sibling, bucket.is_merging())) {
      continue;
    }
    const auto element = bucket.is_merging() ? merging::element_of(sibling) : merging::Element();
    if (bucket.is_merging() ? !element.is_value() : sibling.is_delete) continue;
    const bool is_text = !bucket.is_merging() || (element.slot.scope == merging::Scope::key &&
                                                  element.kind == merging::ElementKind::text);
    if (is_text) json_.parse(bucket.is_merging() ? element.body : sibling.value);
    for (std::size_t i = 0; i < indexes.size(); ++i) {
      out[i].has_value = true;
      if (!is_text) {
        add_element(element, *indexes[i], out[i]);
        continue;
      }
      const std::size_t fields = entry_fields(bucket, *indexes[i]);
      const FieldValues values = parsed_fields(*indexes[i], fields);
      // Many siblings must not multiply the limit.
      if (has_too_many_terms(values, fields) || out[i].all.size() > limits::index_terms) {
        out[i].all.emplace_back();
      } else {
        add_entry_terms(values, fields, out[i].all);
      }
    }
  }
  json_.release();
  for (Terms& terms : out) make_set(terms.all);
  return out;
}

FieldValues TermReader::fields_of(const wire::SiblingView& value, const Index& index) {
  FieldValues out;
  if (value.type == wire::ValueType::text) {
    json_.parse(value.value);
    out = parsed_fields(index, index.fields.size());
    json_.release();
  } else if (index.fields.front() == whole_value_field) {
    if (value.type != wire::ValueType::set) return out;
    const auto members = merging::decode_set(value.value).value_or(std::vector<BytesView>());
    for (const BytesView member : members) out[0].push_back(encode_text(member));
  } else if (value.type == wire::ValueType::map) {
    const auto map = merging::decode_map(value.value).value_or(std::vector<merging::Field>());
    for (std::size_t field = 0; field < index.fields.size(); ++field) {
      const auto found = std::ranges::find(map, index.fields[field], &merging::Field::name);
      if (found != map.end() && !found->is_counter) out.at(field) = {encode_text(found->value)};
    }
  }
  return out;
}

std::size_t TermReader::entry_bytes(const Record& record, const Bucket& bucket) {
  std::vector<const Index*> indexes;
  indexes.reserve(bucket.indexes.size());
  for (const Index& index : bucket.indexes) indexes.push_back(&index);
  const std::vector<Terms> terms = terms_of(record, bucket, indexes);
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < terms.size(); ++i) bytes += bytes_in(terms[i].all, *indexes[i]);
  return bytes;
}

std::size_t TermReader::entry_bytes(BytesView text, const Bucket& bucket) {
  json_.parse(text);
  std::size_t bytes = 0;
  for (const Index& index : bucket.indexes) {
    const std::size_t fields = entry_fields(bucket, index);
    const FieldValues values = parsed_fields(index, fields);
    std::vector<Bytes> terms;
    if (!has_too_many_terms(values, fields)) add_entry_terms(values, fields, terms);
    make_set(terms);
    bytes += bytes_in(terms, index);
  }
  json_.release();
  return bytes;
}

Result<void> TermReader::check_value(BytesView value, const Bucket& bucket) {
  if (!value.contains('[')) return {};
  const auto commas = static_cast<std::size_t>(std::ranges::count(value, ','));
  const Index* wide = nullptr;
  bool is_parsed = false;
  for (const Index& index : bucket.indexes) {
    const std::size_t fields = entry_fields(bucket, index);
    if (!may_be_wide(commas, fields)) continue;
    if (!std::exchange(is_parsed, true)) json_.parse(value);
    if (has_too_many_terms(parsed_fields(index, fields), fields)) wide = &index;
  }
  json_.release();
  if (wide == nullptr) return {};
  return fail(ErrorCode::too_large,
              "the value would have more than " + std::to_string(limits::index_terms) +
                  " entries, or more than " + std::to_string(term_bytes_most >> 10) +
                  " KiB of terms, in the index " + wide->name +
                  "; each combination of its arrays' elements gets one, so split the value");
}

}  // namespace coterie::index
