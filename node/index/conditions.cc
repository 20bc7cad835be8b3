#include "node/index/conditions.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/hash.h"

namespace coterie::index {
namespace {

std::unexpected<Error> wrong_query(const Index& index, const std::string& why) {
  return fail(ErrorCode::invalid_argument, "index " + index.name + ": " + why);
}

Bytes bytes_of(Tag tag) {
  return Bytes(1, std::to_underlying(tag));
}

/// Returns the encoding of a number or truth value that is written as in JSON.
std::optional<Bytes> scalar_in(BytesView text, JsonFields& json) {
  const bool is_number =
      !text.empty() && text.find_first_not_of("+-.0123456789eE") == BytesView::npos;
  if (!is_number && text != "true" && text != "false") return std::nullopt;
  std::vector<Bytes> found;
  if (json.parse(text)) json.add_values(whole_value_field, found);
  return found.empty() ? std::nullopt : std::optional(std::move(found.front()));
}

/// Reads the values that a query gives for one field.
struct FieldQuery {
  const Index& index;
  const std::string& field;
  JsonFields& json;

  [[nodiscard]] std::unexpected<Error> wrong(const std::string& why) const {
    return wrong_query(index, "for the field " + field + ", " + why);
  }

  /// Returns the encodings that a value stands for, in ascending order.
  [[nodiscard]] Result<std::vector<Bytes>> meanings(const wire::QueryValue& value) const {
    using enum wire::TermType;
    std::vector<Bytes> out;
    if (auto scalar = value.type == text ? std::nullopt : scalar_in(value.text, json)) {
      out.push_back(*std::move(scalar));
    }
    if (value.type == text || value.type == word) {
      out.push_back(encode_text(value.text));
      return out;
    }
    const Tag tag = value.type == number ? Tag::number : Tag::truth;
    if (!out.empty() && out.front().starts_with(std::to_underlying(tag))) return out;
    return wrong(tag == Tag::number ? "the value is not a finite number as JSON writes it"
                                    : "the value is neither true nor false");
  }

  [[nodiscard]] Result<std::vector<Interval>> equal_to(const wire::QueryValue& value) const {
    const auto all = meanings(value);
    if (!all) return std::unexpected(all.error());
    std::vector<Interval> out;
    for (const Bytes& each : *all) out.push_back({each, end_of_prefix(each)});
    return out;
  }

  /// Keeps the intervals of the types that `value` may have, and sets their `bound` to it.
  [[nodiscard]] Result<void> narrow(std::vector<Interval>& intervals, Bytes Interval::*bound,
                                    const std::optional<wire::QueryValue>& value) const {
    if (!value) return {};
    const auto all = meanings(*value);
    if (!all) return std::unexpected(all.error());
    std::vector<Interval> kept;
    for (const Bytes& each : *all) {
      for (const Interval& interval : intervals) {
        if (interval.from.front() == each.front()) kept.emplace_back(interval).*bound = each;
      }
    }
    intervals = std::move(kept);
    return {};
  }

  [[nodiscard]] Result<std::vector<Interval>> within(const wire::Find& find) const {
    std::vector<Interval> out = {{bytes_of(Tag::truth), bytes_of(Tag::number)},
                                 {bytes_of(Tag::number), bytes_of(Tag::text)},
                                 {bytes_of(Tag::text), bytes_of(Tag::end)}};
    auto done = narrow(out, &Interval::from, find.from);
    if (done) done = narrow(out, &Interval::to, find.to);
    if (!done) return std::unexpected(done.error());
    if (out.empty()) return wrong("`from` and `to` have different types");
    if (find.prefix) {
      const bool is_text =
          find.prefix->type == wire::TermType::text || find.prefix->type == wire::TermType::word;
      if (!is_text || !out.back().from.starts_with(std::to_underlying(Tag::text))) {
        return wrong("a prefix and the bounds beside it must be texts");
      }
      const Bytes head = encode_prefix(find.prefix->text);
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

Result<Conditions> Conditions::of(const wire::Find& find, const Bucket& bucket, const Index& index,
                                  JsonFields& json) {
  Conditions out;
  out.fields_ = index.fields.size();
  out.entry_fields_ = entry_fields(bucket, index);
  out.equal_fields_ = find.equal.size();
  out.descends_ = find.descends;
  const bool has_range = find.from || find.to || find.prefix;
  const std::size_t stated = find.equal.size() + (has_range ? 1 : 0);
  if (stated > out.fields_) {
    return wrong_query(index, fields_in_words(index) + ", but the query gives " +
                                  std::to_string(find.equal.size()) +
                                  (find.equal.size() == 1 ? " equal value" : " equal values") +
                                  (has_range ? " and a range" : ""));
  }
  if (index.form == TermForm::hashed && !out.names_entry_terms()) {
    return wrong_query(index, "it finds only equal values, so the query needs one for the field " +
                                  index.fields[find.equal.size()] +
                                  "; for ranges, create an index without --equal-only");
  }
  for (std::size_t i = 0; i < stated; ++i) {
    const FieldQuery field{index, index.fields[i], json};
    auto allowed = i < find.equal.size() ? field.equal_to(find.equal[i]) : field.within(find);
    if (!allowed) return std::unexpected(allowed.error());
    out.allowed_.push_back(*std::move(allowed));
  }
  return out;
}

std::optional<Bytes> Conditions::first_match(const FieldValues& values,
                                             std::size_t& entry_bytes) const {
  Bytes term;
  for (std::size_t field = 0; field < fields_; ++field) {
    const auto matches = [&](const Bytes& value) {
      return field >= allowed_.size() ||
             std::ranges::any_of(allowed_[field], [&](const Interval& interval) {
               return interval.from <= value && value < interval.to;
             });
    };
    const std::vector<Bytes>& all = values.at(field);
    const auto lowest = std::find_if(all.begin(), all.end(), matches);
    if (lowest == all.end()) return std::nullopt;
    term += descends_ ? *std::find_if(all.rbegin(), all.rend(), matches) : *lowest;
    if (field < entry_fields_) entry_bytes = std::min(term.size(), limits::index_entry_term_bytes);
  }
  return term;
}

std::vector<Interval> Conditions::entry_ranges() const {
  if (allowed_.empty()) return {{bytes_of(Tag::truth), bytes_of(Tag::end)}};
  std::vector<Interval> all(1);
  for (std::size_t field = 0; field < std::min(allowed_.size(), entry_fields_); ++field) {
    // Only the last of these fields can have a range. In the others, `from` is the equal value.
    for (const Interval& head : std::exchange(all, {})) {
      for (const Interval& each : allowed_[field]) {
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

std::uint64_t Conditions::hash(std::uint64_t seed) const {
  for (const auto& field : allowed_) {
    for (const Interval& each : field) seed = hash64(each.to, hash64(each.from, seed));
    ++seed;
  }
  return seed + equal_fields_;
}

}  // namespace coterie::index
