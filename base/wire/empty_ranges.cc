#include "base/wire/empty_ranges.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>

#include "base/wire/messages_indexes.h"
#include "base/wire/range_shape.h"

namespace coterie::wire {
namespace {

constexpr const char* swapped_bounds =
    "the lower bound is above the upper bound, so nothing can match; swap them, also for "
    "descending order";
constexpr const char* equal_bounds =
    "the bounds are equal and the upper one is not included, so nothing can match";
constexpr const char* prefix_outside = "the prefix lies outside the bounds, so nothing can match";

/// Reads a number as JSON writes it. So 05, .5, 5. and 1,000 are none.
std::optional<double> json_number_in(BytesView text) {
  const auto is_digit = [text](std::size_t at) {
    return at < text.size() && text[at] >= '0' && text[at] <= '9';
  };
  const std::size_t first = text.starts_with('-') ? 1 : 0;
  if (!is_digit(first) || (text[first] == '0' && is_digit(first + 1))) return std::nullopt;
  if (text.contains('.') && !is_digit(text.find('.') + 1)) return std::nullopt;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

bool is_only_text(const QueryValue& value) {
  if (value.type != TermType::word) return value.type == TermType::text;
  return !json_number_in(value.text) && value.text != "true" && value.text != "false";
}

/// Returns true if both texts may be times that are written differently, so that their bytes need
/// not have the order of the times.
bool differ_in_form(BytesView one, BytesView other) {
  const auto form = [](BytesView time) {
    Bytes out(time);
    const std::size_t offset = std::min(time.find_first_of("+-", time.find(':')), time.size());
    std::replace_if(
        out.begin(), out.begin() + static_cast<std::ptrdiff_t>(offset),
        [](char c) { return c >= '0' && c <= '9'; }, '0');
    return out;
  };
  return one.contains(':') && other.contains(':') && form(one) != form(other);
}

std::string why_not_of_type(const QueryValue& value, std::size_t field, FieldSample sample) {
  const std::string name = "field " + std::to_string(field + 1) + " of the index";
  if (sample.has_others && !sample.has_texts && is_only_text(value)) {
    return "the query looks for a text, but " + name + " seems to hold no texts; " +
           (value.type == TermType::word ? "write a number as in JSON, such as 1000 or 0.5"
                                         : "pass a number, such as 5 instead of \"5\"");
  }
  const bool is_no_text = value.type == TermType::number || value.type == TermType::truth;
  if (!sample.has_texts || sample.has_others || !is_no_text) return {};
  return "the query looks for a number or a truth value, but " + name +
         " seems to hold only texts; pass a text, or index the field with the type number";
}

std::string why_not_between(const QueryValue& from, const QueryValue& to, bool includes_to,
                            FieldSample sample) {
  if (from.text == to.text) {
    return includes_to ? "" : std::string(equal_bounds) + "; to include it, use `through`";
  }
  const auto low = json_number_in(from.text);
  const auto high = json_number_in(to.text);
  if (low && high) {
    // An unknown field may compare such texts as numbers or as bytes.
    const bool is_unknown = !sample.has_texts && !sample.has_others;
    if (is_unknown && from.type == TermType::text && from.text < to.text) return {};
    if (!sample.has_texts || sample.has_others) return *low > *high ? swapped_bounds : "";
    if (from.text < to.text) return {};
    return "the field seems to hold only texts, among which 20 comes before 5, so nothing can "
           "match; index the field with the type number";
  }
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  // The field may have a type that reads these texts as times, or ignores their case.
  const bool may_be_ordered =
      differ_in_form(from.text, to.text) || (includes_to && from.text.starts_with(to.text)) ||
      !std::ranges::lexicographical_compare(to.text, from.text, {}, lower, lower);
  return from.text > to.text && !may_be_ordered ? swapped_bounds : "";
}

}  // namespace

std::string why_no_sort_keys(BytesView from, BytesView to, BytesView prefix) {
  if (to.empty() || from < to) {
    const SortKeyRange left = with_prefix({Bytes(from), Bytes(to)}, prefix);
    return !left.to.empty() && left.from >= left.to ? prefix_outside : "";
  }
  if (from == to) return equal_bounds;
  const auto low = json_number_in(from);
  const auto high = json_number_in(to);
  if (!low || !high || *low > *high) return swapped_bounds;
  return "sort keys are compared as bytes, and 20 comes before 5, so nothing can match; give all "
         "numbers in sort keys and bounds the same length, with leading zeros, as the option "
         "--numeric-sort of `coterie` does";
}

std::string why_no_match(const Find& find, const std::function<FieldSample(std::size_t)>& sample) {
  const std::size_t last = find.equal.size();
  for (std::size_t field = 0; field < last; ++field) {
    if (auto why = why_not_of_type(find.equal[field], field, sample(field)); !why.empty())
      return why;
  }
  if (!find.from && !find.to && !find.prefix) return {};
  const FieldSample found = sample(last);
  if (find.prefix && found.has_others && !found.has_texts) {
    return "a prefix matches only texts, but field " + std::to_string(last + 1) +
           " of the index seems to hold none; use `from` and `to`";
  }
  for (const auto& bound : {find.from, find.to}) {
    if (!bound) continue;
    if (auto why = why_not_of_type(*bound, last, found); !why.empty()) return why;
  }
  if (!find.from || !find.to) return {};
  return why_not_between(*find.from, *find.to, find.includes_to, found);
}

}  // namespace coterie::wire
