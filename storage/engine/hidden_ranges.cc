#include "storage/engine/hidden_ranges.h"

#include <iterator>

namespace coterie {

HiddenRanges::Ends::const_iterator HiddenRanges::first_above(BytesView key) const {
  const auto next = ends_.upper_bound(key);
  if (next == ends_.begin()) return next;
  const Bytes& end = std::prev(next)->second;
  return end.empty() || key < end ? std::prev(next) : next;
}

bool HiddenRanges::contains(BytesView key) const {
  const auto range = first_above(key);
  return range != ends_.end() && range->first <= key;
}

std::vector<KeyRange> HiddenRanges::visible_parts(BytesView from, BytesView to) const {
  std::vector<KeyRange> out;
  const auto is_inside = [to](BytesView key) { return to.empty() || key < to; };
  for (auto at = first_above(from); at != ends_.end() && is_inside(at->first); ++at) {
    if (from < at->first) out.push_back({.from = Bytes(from), .to = at->first});
    if (at->second.empty()) return out;
    from = at->second;
  }
  if (is_inside(from)) out.push_back({.from = Bytes(from), .to = Bytes(to)});
  return out;
}

}  // namespace coterie
