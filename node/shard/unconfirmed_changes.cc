#include "node/shard/unconfirmed_changes.h"

#include <algorithm>
#include <utility>

#include "base/wire/site_limits.h"

namespace coterie {

UnconfirmedChanges::UnconfirmedChanges(const Clock& clock, Timers& timers, Missed missed)
    : clock_(clock), missed_(std::move(missed)), alarm_(clock, timers, [this] { give_up_old(); }) {}

void UnconfirmedChanges::add(std::uint64_t operation, PartitionId partition) {
  const Instant now = clock_.now();
  changes_.try_emplace(operation, partition, now);
  alarm_.set(now + limits::change_confirmed_within);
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
    return true;
  });
  // This function reads all changes, so it runs at intervals and not once for each change.
  if (!changes_.empty()) alarm_.set(now + Duration{limits::change_confirmed_within} / 4);
}

}  // namespace coterie
