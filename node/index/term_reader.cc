#include "node/index/term_reader.h"

#include <algorithm>
#include <string>

#include "base/planted.h"
#include "base/wire/merging.h"
#include "node/index/field_lists.h"
#include "storage/merging/elements.h"

namespace coterie::index {
namespace {

/// Each owner makes the entries of a batch in one event.
constexpr std::size_t batch_entry_bytes_most = 8U << 20;

/// Returns the first field of a member of a set, or of a text field of a map.
FieldValues values_of(const merging::Element& element, const Index& index) {
  const std::string& field = index.fields.front();
  const bool is_member = element.kind == merging::ElementKind::member;
  const bool is_field = element.kind == merging::ElementKind::text && element.slot.name == field;
  FieldValues out;
  if (field == whole_value_field ? is_member : is_field) {
    out.add_text(index, 0, is_member ? element.slot.name : element.body);
  }
  return out;
}

void add_contents(const FieldValues& values, Terms& terms) {
  std::ranges::transform(terms.contents, values.contents, terms.contents.begin(), std::ranges::max);
}

/// Adds the terms of a JSON text. If it has too many, adds none and returns false.
bool add_text_terms(const FieldValues& values, const Bucket& bucket, const Index& index,
                    std::vector<Bytes>& terms) {
  if (has_field_lists(bucket, index)) {
    const std::size_t before = terms.size();
    if (add_list_terms(values, index, terms)) return true;
    terms.resize(before);
    return false;
  }
  const std::size_t fields = entry_fields(bucket, index);
  if (values.is_wide(fields)) return false;
  values.add_entry_terms(index, fields, terms);
  return true;
}

/// Adds the terms under which a map appears in the list of `field`, which is not the first field.
void add_map_terms(const Record& record, const Index& index, std::size_t field, Terms& terms) {
  std::vector<merging::Element> firsts;
  std::vector<const Sibling*> laters;
  for (const Sibling& sibling : record.siblings) {
    const merging::Element element = merging::element_of(sibling);
    if (element.slot.scope != merging::Scope::map || !element.is_value()) continue;
    if (element.slot.name == index.fields.front()) firsts.push_back(element);
    if (element.slot.name != index.fields[field]) continue;
    laters.push_back(&sibling);
    FieldValues values;
    if (element.kind == merging::ElementKind::text) values.add_text(index, field, element.body);
    add_contents(values, terms);
    values.finish(field + 1);
    terms.all.push_back(list_term(field, {}, values.common.at(field).front()));
  }
  // Another copy may have removed the later field without having seen the first one. It then has no
  // entry, so this copy lists null. If one actor has written the later field with or after the
  // first one, neither a removal nor an expiry can do that.
  for (const merging::Element& first : firsts) {
    const auto follows = [&first](const Sibling* later) {
      return later->dot.actor == first.sibling->dot.actor &&
             later->timestamp >= first.sibling->timestamp && !later->is_delete;
    };
    if (std::ranges::any_of(laters, follows)) continue;
    const FieldValues values = values_of(first, index);
    for (const BytesView group : values.common.front()) {
      terms.all.push_back(list_term(field, field == 1 ? group : BytesView(), encode_null()));
    }
  }
}

std::uint64_t last_expiry_of(const Record& record) {
  std::uint64_t last = 0;
  for (const Sibling& sibling : record.siblings) {
    if (sibling.is_delete) continue;
    if (sibling.expires_ms == 0) return 0;
    last = std::max(last, sibling.expires_ms);
  }
  return last;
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

bool Terms::is_listed() const {
  return !all.empty() && !is_list_term(all.front());
}

Flaw Terms::flaw() const {
  if (is_wide()) return Flaw::wide;
  if (std::ranges::count(contents, Content::unfit) > 0) return Flaw::unfit;
  if (!has_value || is_listed()) return Flaw::none;
  return is_json ? Flaw::no_field : Flaw::not_json;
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
    const bool is_json =
        !is_text || json_.parse(bucket.is_merging() ? element.body : sibling.value);
    for (std::size_t i = 0; i < indexes.size(); ++i) {
      const Index& index = *indexes[i];
      out[i].has_value = true;
      out[i].is_json = out[i].is_json && is_json;
      if (!is_text) {
        const FieldValues values = values_of(element, index);
        add_contents(values, out[i]);
        values.add_entry_terms(index, 1, out[i].all);
        continue;
      }
      const std::size_t fields = entry_fields(bucket, index);
      const FieldValues values = FieldValues::of(json_, index, fields);
      const std::size_t lists = has_field_lists(bucket, index) ? fields : 1;
      // Many siblings must not multiply the limit.
      if (out[i].all.size() <= lists * limits::index_terms &&
          add_text_terms(values, bucket, index, out[i].all)) {
        add_contents(values, out[i]);
      } else {
        out[i].all.emplace_back();
      }
    }
  }
  json_.release();
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    const std::size_t lists = has_field_lists(bucket, *indexes[i]) ? indexes[i]->fields.size() : 0;
    for (std::size_t field = 1; field < lists; ++field) {
      add_map_terms(record, *indexes[i], field, out[i]);
    }
    make_set(out[i].all);
    out[i].expires_ms = bucket.is_merging() ? 0 : last_expiry_of(record);
  }
  return out;
}

std::vector<Terms> TermReader::terms_of_text(BytesView text, const Bucket& bucket,
                                             std::span<const Index* const> indexes) {
  Record record;
  record.siblings.push_back({.value = text});
  return terms_of(record, bucket, indexes);
}

FieldValues TermReader::fields_of(const wire::SiblingView& value, const Index& index) {
  FieldValues out;
  if (value.type == wire::ValueType::text) {
    json_.parse(value.value);
    out = FieldValues::of(json_, index, index.fields.size());
    json_.release();
    return out;
  }
  if (index.fields.front() == whole_value_field) {
    if (value.type != wire::ValueType::set) return out;
    const auto members = merging::decode_set(value.value).value_or(std::vector<BytesView>());
    for (const BytesView member : members) out.add_text(index, 0, member);
  } else if (value.type == wire::ValueType::map) {
    const auto map = merging::decode_map(value.value).value_or(std::vector<merging::Field>());
    for (std::size_t field = 0; field < index.fields.size(); ++field) {
      const auto found = std::ranges::find(map, index.fields[field], &merging::Field::name);
      if (found != map.end() && !found->is_counter) out.add_text(index, field, found->value);
    }
  }
  out.finish(index.fields.size());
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
    const FieldValues values = FieldValues::of(json_, index, fields);
    std::vector<Bytes> terms;
    add_text_terms(values, bucket, index, terms);
    make_set(terms);
    bytes += bytes_in(terms, index);
  }
  json_.release();
  return bytes;
}

Result<void> TermReader::check_batch(const wire::Batch& batch, const Bucket& bucket) {
  std::size_t bytes = 0;
  for (const wire::Step& step : batch.steps) {
    if (step.action != wire::Action::put || !step.value.contains('[')) continue;
    if (auto fits = check_value(step.value, bucket); !fits) return fits;
    if (batch.steps.size() > 1) bytes += entry_bytes(step.value, bucket);
    if (bytes <= batch_entry_bytes_most) continue;
    return fail(ErrorCode::too_large,
                "the values with arrays would need more than " +
                    std::to_string(batch_entry_bytes_most >> 20) +
                    " MiB of index entries; write them in several transactions");
  }
  return {};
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
    const FieldValues values = FieldValues::of(json_, index, fields);
    std::vector<Bytes> terms;
    if (has_field_lists(bucket, index) ? !add_list_terms(values, index, terms)
                                       : values.is_wide(fields)) {
      wide = &index;
    }
  }
  json_.release();
  if (wide == nullptr) return {};
  return fail(
      ErrorCode::too_large,
      "the value would have more than " + std::to_string(limits::index_terms) +
          " entries, or more than " + std::to_string(term_bytes_most >> 10) +
          " KiB of terms, in the index " + wide->name +
          (bucket.is_merging()
               ? "; each element of an array gets one, so split the value"
               : "; each combination of its arrays' elements gets one, so split the value") +
          (wide->fields.size() > 1 && wide->same_element.empty() && !bucket.is_merging()
               ? ". If the fields lie in one array, create the index with --same-element"
               : ""));
}

}  // namespace coterie::index
