#include "node/shard/copies/dead_stretches.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/planted.h"

namespace coterie {

const DeadStretches::Stretch* DeadStretches::find(BytesView edge, bool descends,
                                                  std::uint64_t now_ms) const {
  const auto next = descends ? by_from_.lower_bound(edge) : by_from_.upper_bound(edge);
  if (next == by_from_.begin()) return nullptr;
  const Stretch& found = std::prev(next)->second;
  const bool is_inside = descends ? edge <= found.to : edge < found.to;
  return is_inside && found.dead_since_ms <= now_ms ? &found : nullptr;
}

void DeadStretches::note(Stretch stretch, std::uint64_t now_ms) {
  auto at = by_from_.upper_bound(stretch.from);
  if (at != by_from_.begin() && std::prev(at)->second.to >= stretch.from) --at;
  for (; at != by_from_.end() && at->first <= stretch.to; at = by_from_.erase(at)) {
    const Stretch& touched = at->second;
    // Drop a stretch whose records have not all expired at `now_ms`.
    if (touched.dead_since_ms > now_ms) continue;
    if (stretch.hash && touched.hash) {
      if (touched.to != stretch.from && touched.from != stretch.to) continue;
      *stretch.hash ^= *touched.hash;
    }
    stretch.from = std::min(stretch.from, touched.from);
    stretch.to = std::max(stretch.to, touched.to);
    stretch.dead_since_ms = std::max(stretch.dead_since_ms, touched.dead_since_ms);
  }
  stretch.serial = ++last_serial_;
  insert(std::move(stretch));
}

void DeadStretches::cut(BytesView key) {
  const Stretch* found = find(key, false, UINT64_MAX);
  if (found == nullptr || is_planted("stretch hides a write")) return;
  Stretch lower = *found;
  Stretch upper = *found;
  by_from_.erase(lower.from);
  if (lower.hash) return;
  lower.to = key;
  upper.from = Bytes(key) + '\0';
  insert(std::move(upper));
  // Keep the lower half only if there is room, so that a write never evicts another stretch.
  if (by_from_.size() < stretches_most) insert(std::move(lower));
}

void DeadStretches::insert(Stretch stretch) {
  if (stretch.from >= stretch.to) return;
  if (by_from_.size() >= stretches_most) {
    by_from_.erase(std::ranges::min_element(by_from_, {},
                                            [](const auto& each) { return each.second.serial; }));
  }
  Bytes from = stretch.from;
  by_from_.emplace(std::move(from), std::move(stretch));
}

}  // namespace coterie
