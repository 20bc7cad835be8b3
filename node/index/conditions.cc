#include "node/index/conditions.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <utility>

#include "base/hash.h"
#include "node/index/field_types.h"

namespace coterie::index {
namespace {

std::unexpected<Error> wrong_query(const Index& index, const std::string& why) {
  return fail(ErrorCode::invalid_argument, "index " + index.name + ": " + why);
}

Bytes bytes_of(Tag tag) {
  return Bytes(1, std::to_underlying(tag));
}

/// Returns the encoding of a finite number or a truth value that is written as in JSON.
std::optional<Bytes> scalar_in(BytesView text) {
  if (text == "true" || text == "false") return encode_truth(text == "true");
  auto number = is_json_number(text) ? encode_decimal(text) : std::nullopt;
  if (number == encode_number(HUGE_VAL) || number == encode_number(-HUGE_VAL)) number.reset();
  return number;
}

Interval only(const Bytes& value) {
  return {value, end_of_prefix(value)};
}

/// Reads the values that a query gives for one field.
struct FieldQuery {
  const Index& index;
  const std::string& field;
  FieldType type;

  [[nodiscard]] std::unexpected<Error> wrong(const std::string& why) const {
    return wrong_query(index, "for the field " + field + ", " + why);
  }

  [[nodiscard]] Result<Interval> time_of(BytesView text) const {
    if (auto time = time_in(text)) return Interval{std::move(time->value), std::move(time->end)};
    Bytes with_plus(text);
    if (const std::size_t blank = text.rfind(' '); blank != BytesView::npos) with_plus[blank] = '+';
    if (time_in(with_plus)) {
      return wrong("the time has a space before its offset; in a URL, write + as %2B");
    }
    return wrong(
        "the value is no time; write a date such as 2027-01-31, or a time such as "
        "2027-01-31T14:30:00Z");
  }

  /// Returns the encodings that a value stands for, in ascending order. Each is the start of an
  /// interval, at whose end a range stops that includes the value.
  [[nodiscard]] Result<std::vector<Interval>> meanings(const wire::QueryValue& value) const {
    using enum wire::TermType;
    if (value.type == null) return wrong("null can only be an equal value, not a bound");
    if (type == FieldType::time) {
      const auto time = time_of(value.text);
      return time ? Result<std::vector<Interval>>({*time}) : std::unexpected(time.error());
    }
    const auto as_text = with_type(type, encode_text(value.text));
    if (type == FieldType::number) {
      if (as_text) return std::vector{only(*as_text)};
      return wrong("the value is no number; write one such as 1250 or -0.5");
    }
    std::vector<Interval> out;
    if (const auto scalar = value.type == text ? std::nullopt : scalar_in(value.text)) {
      out.push_back(only(*scalar));
    }
    if (value.type == text || value.type == word) {
      out.push_back(only(as_text.value_or("")));
      return out;
    }
    const Tag tag = value.type == number ? Tag::number : Tag::truth;
    if (!out.empty() && out.front().from.starts_with(std::to_underlying(tag))) return out;
    return wrong(tag == Tag::number ? "the value is not a finite number as JSON writes it"
                                    : "the value is neither true nor false");
  }

  [[nodiscard]] Result<std::vector<Interval>> equal_to(const wire::QueryValue& value) const {
    if (value.type == wire::TermType::null) return std::vector{only(encode_null())};
    auto all = meanings(value);
    if (!all) return all;
    for (Interval& each : *all) each = only(each.from);
    return all;
  }

  /// Keeps the intervals of the types that `value` may have, and sets their `bound` to it.
  [[nodiscard]] Result<void> narrow(std::vector<Interval>& intervals, Bytes Interval::*bound,
                                    const std::optional<wire::QueryValue>& value,
                                    bool lies_after) const {
    if (!value) return {};
    const auto all = meanings(*value);
    if (!all) return std::unexpected(all.error());
    std::vector<Interval> kept;
    for (const Interval& each : *all) {
      for (const Interval& interval : intervals) {
        if (interval.from.front() != each.from.front()) continue;
        kept.emplace_back(interval).*bound = lies_after ? each.to : each.from;
      }
    }
    intervals = std::move(kept);
    return {};
  }

  [[nodiscard]] Result<std::vector<Interval>> within(const wire::Find& find) const {
    std::vector<Interval> out = {{bytes_of(Tag::truth), bytes_of(Tag::number)},
                                 {bytes_of(Tag::number), bytes_of(Tag::text)},
                                 {bytes_of(Tag::text), bytes_of(Tag::end)}};
    auto done = narrow(out, &Interval::from, find.from, false);
    if (done) done = narrow(out, &Interval::to, find.to, find.includes_to);
    if (!done) return std::unexpected(done.error());
    if (out.empty()) return wrong("`from` and `to` have different types");
    if (find.prefix) {
      if (type == FieldType::number || type == FieldType::time) {
        return wrong("a prefix cannot match, because the field is no text; use `from` and `to`");
      }
      const bool is_text =
          find.prefix->type == wire::TermType::text || find.prefix->type == wire::TermType::word;
      if (!is_text || !out.back().from.starts_with(std::to_underlying(Tag::text))) {
        return wrong("a prefix and the bounds beside it must be texts");
      }
      const BytesView text = find.prefix->text;
      const Bytes head = encode_prefix(type == FieldType::nocase ? without_case(text) : text);
      out = {{std::max(out.back().from, head), std::min(out.back().to, end_of_prefix(head))}};
    }
    std::erase_if(out, [](const Interval& each) { return each.from >= each.to; });
    return out;
  }
};

std::string fields_in_words(const Index& index) {
  std::string out;
  for (const std::string& field : index.fields) out += (out.empty() ? "" : ", ") + field;
  return (index.fields.size() == 1 ? "it has only the field " : "it has only the fields ") + out;
}

}  // namespace

Result<Conditions> Conditions::of(const wire::Find& find, const Bucket& bucket,
                                  const Index& index) {
  Conditions out;
  out.fields_ = index.fields.size();
  out.entry_fields_ = entry_fields(bucket, index);
  out.equal_fields_ = find.equal.size();
  out.descends_ = find.descends;
  out.rounds_ = !index.has_exact_entries;
  const bool has_range = find.from || find.to || find.prefix;
  const std::size_t stated = find.equal.size() + (has_range ? 1 : 0);
  if (stated > out.fields_) {
    return wrong_query(index, fields_in_words(index) + ", but the query gives " +
                                  std::to_string(find.equal.size()) +
                                  (find.equal.size() == 1 ? " equal value" : " equal values") +
                                  (has_range ? " and a range" : ""));
  }
  if (index.form == TermForm::hashed && out.equal_fields_ < out.entry_fields_) {
    return wrong_query(index, "it finds only equal values, so the query needs one for the field " +
                                  index.fields[find.equal.size()] +
                                  "; for ranges, create an index without --equal-only");
  }
  out.has_lists_ = has_field_lists(bucket, index);
  // A count needs no order, and every record has a value or null in the fields that follow.
  if (out.has_lists_ && find.shape == wire::RangeShape::count) {
    out.fields_ = out.entry_fields_ = std::max<std::size_t>(stated, 1);
  }
  for (std::size_t i = 0; i < stated; ++i) {
    const FieldQuery field{index, index.fields[i], index.type_of(i)};
    auto allowed = i < find.equal.size() ? field.equal_to(find.equal[i]) : field.within(find);
    if (!allowed) return std::unexpected(allowed.error());
    out.allowed_.push_back(*std::move(allowed));
  }
  return out;
}

const Bytes* Conditions::first_allowed(std::size_t field, std::span<const Bytes> values) const {
  if (field >= allowed_.size()) {
    // Only a query that asks for null finds it in the first field.
    if (values.empty() || (field == 0 && values.front() == encode_null())) return nullptr;
    return descends_ ? &values.back() : &values.front();
  }
  const Bytes* first = nullptr;
  for (const Interval& interval : allowed_[field]) {
    const auto begin = std::ranges::lower_bound(values, interval.from);
    const auto end = std::ranges::lower_bound(values, interval.to);
    if (begin == end) continue;
    if (!descends_) return &*begin;
    first = &*(end - 1);
  }
  return first;
}

std::optional<Bytes> Conditions::first_match(const FieldValues& values,
                                             std::size_t& entry_bytes) const {
  using Choice = std::array<const Bytes*, limits::index_fields>;
  const auto is_lower = [](const Bytes* one, const Bytes* other) {
    return one != other && *one < *other;
  };
  std::optional<Choice> first;
  for (std::size_t row = 0; row < values.rows(); ++row) {
    Choice choice{};
    std::size_t field = 0;
    while (field < fields_ &&
           (choice.at(field) = first_allowed(field, values.at(row, field))) != nullptr)
      ++field;
    if (field < fields_) continue;
    if (!first || std::ranges::lexicographical_compare(descends_ ? *first : choice,
                                                       descends_ ? choice : *first, is_lower)) {
      first = choice;
    }
  }
  if (!first) return std::nullopt;
  Bytes term;
  for (std::size_t field = 0; field < fields_; ++field) {
    term += rounds_ ? rounded(*first->at(field)) : *first->at(field);
    if (field < entry_fields_) entry_bytes = std::min(term.size(), limits::index_entry_term_bytes);
  }
  return term;
}

Interval Conditions::listed(std::size_t field, const Interval& allowed) const {
  if (!rounds_) return allowed;
  Interval out{rounded(allowed.from), allowed.to};
  if (field < equal_fields_) return only(out.from);
  out.to = end_of_rounded(out.to);
  return out;
}

bool Conditions::asks_for_null() const {
  return std::ranges::any_of(allowed_, [](const std::vector<Interval>& intervals) {
    return !intervals.empty() && intervals.front().from == encode_null();
  });
}

std::vector<Interval> Conditions::entry_ranges() const {
  if (allowed_.empty()) return {{bytes_of(Tag::truth), bytes_of(Tag::end)}};
  std::vector<Interval> all(1);
  for (std::size_t field = 0; field < std::min(allowed_.size(), entry_fields_); ++field) {
    // Only the last of these fields can have a range. In the others, `from` is the equal value.
    for (const Interval& head : std::exchange(all, {})) {
      for (const Interval& allowed : allowed_[field]) {
        const Interval each = listed(field, allowed);
        all.push_back({head.from + each.from, head.from + each.to});
      }
    }
  }
  constexpr std::size_t cut = limits::index_entry_term_bytes;
  std::vector<Interval> out;
  for (Interval& range : all) {
    // Entries hold only the start of a long term, so include all entries with that start.
    if (range.from.size() > cut) range.from.resize(cut);
    if (range.to.size() > cut) range.to = end_of_prefix(BytesView(range.to).substr(0, cut));
    if (!out.empty() && range.from < out.back().to) {
      out.back().to = std::max(out.back().to, range.to);
    } else {
      out.push_back(std::move(range));
    }
  }
  return out;
}

std::vector<Bytes> Conditions::named_entry_terms() const {
  std::vector<Bytes> out;
  if (equal_fields_ < (has_lists_ ? 1 : entry_fields_)) return out;
  for (Interval& range : entry_ranges()) {
    const std::size_t first = has_lists_ ? bytes_of_values(range.from, 1) : 0;
    if (first > 0) range.from.resize(first);
    out.push_back(std::move(range.from));
  }
  return out;
}

std::uint64_t Conditions::hash(std::uint64_t seed) const {
  for (const auto& field : allowed_) {
    for (const Interval& each : field) seed = hash64(each.to, hash64(each.from, seed));
    ++seed;
  }
  return seed + equal_fields_;
}

}  // namespace coterie::index
