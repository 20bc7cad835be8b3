#include "node/shard/unconfirmed_changes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/hash.h"
#include "base/wire/site_limits.h"

namespace coterie {

UnconfirmedChanges::UnconfirmedChanges(const Clock& clock, Timers& timers, Missed missed)
    : clock_(clock), missed_(std::move(missed)), alarm_(clock, timers, [this] { give_up_old(); }) {}

void UnconfirmedChanges::add(std::uint64_t operation, PartitionId partition, BytesView key) {
  if (changes_.contains(operation)) return;
  const Instant now = clock_.now();
  changes_.try_emplace(operation, partition, now, by_key_.emplace(hash64(key), operation));
  alarm_.set(now + limits::change_confirmed_within);
}

void UnconfirmedChanges::confirm(std::uint64_t operation) {
  const auto found = changes_.find(operation);
  if (found == changes_.end()) return;
  const auto last = found->second.place;
  const auto end = std::next(last);
  for (auto at = by_key_.lower_bound(last->first); at != end; at = by_key_.erase(at)) {
    changes_.erase(at->second);
  }
}

Instant UnconfirmedChanges::oldest() const {
  Instant out = Instant::max();
  for (const auto& [operation, change] : changes_) out = std::min(out, change.sent);
  return out;
}

void UnconfirmedChanges::give_up_old() {
  const Instant now = clock_.now();
  std::erase_if(changes_, [&](const auto& entry) {
    const Change& change = entry.second;
    if (now - change.sent < limits::change_confirmed_within) return false;
    missed_(change.partition, change.sent);
    by_key_.erase(change.place);
    return true;
  });
  // This function reads all changes, so it runs at intervals and not once for each change.
  if (!changes_.empty()) alarm_.set(now + Duration{limits::change_confirmed_within} / 4);
}

}  // namespace coterie
