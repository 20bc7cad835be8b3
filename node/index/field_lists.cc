#include "node/index/field_lists.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"

namespace coterie::index {
namespace {

/// A term in the list of a later field begins with this byte plus the field's place.
constexpr unsigned char first_list_byte = 16;

/// Returns the distinct values of a field, from all rows.
std::vector<Bytes> all_values_of(const FieldValues& values, std::size_t field) {
  std::vector<Bytes> all;
  bool needs_common = values.elements.empty();
  for (const FieldValues::Row& row : values.elements) {
    needs_common = needs_common || row.at(field).empty();
    all.insert(all.end(), row.at(field).begin(), row.at(field).end());
  }
  const std::vector<Bytes>& common = values.common.at(field);
  if (needs_common) all.insert(all.end(), common.begin(), common.end());
  make_set(all);
  return all;
}

}  // namespace

Bytes list_head(std::size_t field, BytesView group) {
  Bytes out(1, static_cast<char>(first_list_byte + field));
  ByteWriter(out).u64(group.empty() ? 0 : hash64(group) | 1U);
  return out;
}

Bytes list_term(std::size_t field, BytesView group, BytesView value) {
  return list_head(field, group).append(value.substr(0, listed_value_bytes));
}

bool is_list_term(BytesView term) {
  return !term.empty() && static_cast<unsigned char>(term[0]) >= first_list_byte;
}

bool add_list_terms(const FieldValues& values, const Index& index, std::vector<Bytes>& terms) {
  const FieldValues first{.common = {all_values_of(values, 0)}};
  if (first.is_wide(1)) return false;
  first.add_entry_terms(index, 1, terms);
  for (std::size_t field = 1; field < index.fields.size(); ++field) {
    if (values.is_wide(field + 1)) {
      // There are too many combinations, so list the values for all groups, like those of a map.
      const std::vector<Bytes> all = all_values_of(values, field);
      if (all.size() > limits::index_terms) return false;
      for (const Bytes& value : all) terms.push_back(list_term(field, {}, value));
      continue;
    }
    std::vector<Bytes> whole;
    values.add_entry_terms(index, field + 1, whole);
    for (const BytesView term : whole) {
      const std::size_t bytes = bytes_of_values(term, field);
      if (bytes == 0 || bytes > group_bytes_most) continue;
      terms.push_back(list_term(field, term.substr(0, bytes), term.substr(bytes)));
    }
  }
  return true;
}

/// Shortens a bound to the fields and bytes that the entries of the chosen list hold.
BytesView ListChoice::listed(BytesView bound) const {
  const std::size_t most =
      groups_.empty() ? limits::index_entry_term_bytes : group().size() + listed_value_bytes;
  const std::size_t bytes = bytes_of_values(bound.substr(0, most), field() + 1);
  // If the first field fills the entry, the entry's position equals that of the whole term.
  if (groups_.empty() && (bytes == 0 || bytes == most)) return bound;
  if (bytes == 0) return bound.substr(0, most);
  return field() + 1 == fields_ ? bound : bound.substr(0, bytes);
}

std::vector<Interval> ListChoice::positions_for(const std::vector<Interval>& ranges) const {
  std::vector<Interval> out;
  for (Interval range : ranges) {
    if (!groups_.empty()) {
      range = {std::max(range.from, Bytes(group())), std::min(range.to, end_of_prefix(group()))};
    }
    if (range.from >= range.to) continue;
    range.from.resize(listed(range.from).size());
    if (const BytesView to = listed(range.to); to != range.to) range.to = end_of_prefix(to);
    if (!out.empty() && range.from < out.back().to) {
      out.back().to = std::max(out.back().to, range.to);
    } else {
      out.push_back(std::move(range));
    }
  }
  return out;
}

bool ListChoice::enter(BytesView term, std::size_t records) {
  if (field() + 1 >= fields_ || term.size() > group_bytes_most ||
      bytes_of_values(term, field() + 1) == 0) {
    return false;
  }
  // An estimate may be too high, so only a counted excess overrules the choice to sort.
  if (term == given_up_ && records != SIZE_MAX) return false;
  groups_.push_back({.term = Bytes(term), .records = records});
  return true;
}

bool ListChoice::give_up(std::size_t more_gets) {
  const auto dearer = std::ranges::find_if(groups_, [more_gets](const Group& each) {
    // The query would be refused otherwise. So try to sort the group, unless it has proved too
    // large.
    if (more_gets > limits::query_sorted_records) return each.records != SIZE_MAX;
    return each.records <= limits::query_sorted_records &&
           each.vain_gets + more_gets > each.records;
  });
  if (dearer == groups_.end()) return false;
  given_up_ = std::move(dearer->term);
  groups_.erase(dearer, groups_.end());
  return true;
}

void ListChoice::end_round(const std::vector<Interval>& ranges, std::size_t vain_gets) {
  while (!groups_.empty() && positions_for(ranges).empty()) groups_.pop_back();
  for (Group& each : groups_) each.vain_gets += vain_gets;
}

bool ListChoice::is_wasteful(std::size_t matches) const {
  // Each page counts its vain gets from 0, and has no time for as many gets as a large group needs.
  constexpr std::size_t trial_share = 16;
  return !groups_.empty() &&
         groups_.front().vain_gets > matches + groups_.front().records / trial_share;
}

}  // namespace coterie::index
