#include "node/service/activity/sibling_keys.h"

#include <algorithm>
#include <utility>

namespace coterie::activity {

void SiblingKeys::update(const Subject& subject, std::size_t siblings, Instant now) {
  auto at = std::ranges::find_if(keys_, [&](const Key& key) {
    return key.subject.token == subject.token &&
           key.subject.sort_key.view() == subject.sort_key.view();
  });
  if (at != keys_.end()) {
    at->seen = now;
    if (std::exchange(at->siblings, siblings) == siblings) return;
  } else if (!may_enter(siblings, now)) {
    return;
  } else {
    keys_.push_back({.subject = subject, .siblings = siblings, .seen = now});
  }
  prune(now);
}

void SiblingKeys::prune(Instant now) {
  std::erase_if(keys_, [now](const Key& key) { return key.siblings <= 1 || key.expiry() < now; });
  if (keys_.size() > limits::top_list_entries) {
    keys_.erase(std::ranges::min_element(keys_, {}, &Key::siblings));
  }
  listed_ = 0;
  fewest_ = keys_.size() < limits::top_list_entries ? 1 : SIZE_MAX;
  first_expiry_ = Instant::max();
  for (const Key& key : keys_) {
    listed_ |= bit_of(key.subject);
    fewest_ = std::min(fewest_, key.siblings);
    first_expiry_ = std::min(first_expiry_, key.expiry());
  }
}

void SiblingKeys::report(Instant now, WallTime wall, Report& out) const {
  for (const Key& key : keys_) {
    if (key.expiry() < now) continue;
    const auto age = std::chrono::floor<std::chrono::milliseconds>(now - key.seen);
    out.sibling_keys.push_back({key.subject, key.siblings, wall - age});
  }
}

}  // namespace coterie::activity
