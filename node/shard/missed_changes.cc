#include "node/shard/missed_changes.h"

#include <algorithm>
#include <utility>

#include "base/wire/stretched.h"

namespace coterie {

MissedChanges::MissedChanges(const Clock& clock, Timers& timers, Report report)
    : clock_(clock), report_(std::move(report)), alarm_(clock, timers, [this] { on_alarm(); }) {}

void MissedChanges::on_sent(std::uint64_t tag, const Copy& copy) {
  if (proposals_.size() >= unanswered_most) give_up(Instant::max());
  proposals_.try_emplace(tag, copy, arm());
}

void MissedChanges::on_not_sent(const Copy& copy) {
  unreported_.try_emplace(copy, arm());
}

void MissedChanges::forget(NodeId owner) {
  std::erase_if(proposals_, [&](const auto& entry) { return entry.second.copy.owner == owner; });
  std::erase_if(unreported_, [&](const auto& entry) { return entry.first.owner == owner; });
}

Instant MissedChanges::arm() {
  const Instant due = clock_.now() + stretched(answer_within);
  alarm_.set(due);
  return due;
}

void MissedChanges::give_up(Instant until) {
  std::erase_if(proposals_, [&](const auto& entry) {
    const auto& [copy, due] = entry.second;
    if (due > until) return false;
    Instant& earliest = unreported_.try_emplace(copy, due).first->second;
    earliest = std::min(earliest, due);
    return true;
  });
}

void MissedChanges::on_alarm() {
  const Instant now = clock_.now();
  give_up(now);
  std::erase_if(unreported_,
                [&](const auto& entry) { return entry.second <= now && report_(entry.first); });
  // This function reads all proposals, so it runs at intervals and not once for each proposal.
  if (!proposals_.empty() || !unreported_.empty()) alarm_.set(now + answer_within / 4);
}

}  // namespace coterie
