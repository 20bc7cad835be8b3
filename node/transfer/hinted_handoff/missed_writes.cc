#include "node/transfer/hinted_handoff/missed_writes.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "ring/sites.h"

namespace coterie::transfer {
namespace {

/// The time of the oldest write to one partition that each node has missed.
using MissedSince = std::map<NodeId, WallTime>;

/// Returns what the present and the former owners in other sites have missed.
std::map<PartitionId, MissedSince> missed_far(const HintBook& book, const Epoch& epoch,
                                              NodeId self) {
  std::map<PartitionId, MissedSince> out;
  const auto note = [&](PartitionId partition, NodeId target, WallTime since) {
    if (epoch.member(target) != nullptr && !are_apart(epoch, self, target)) return;
    // A future owner has no hints for the writes from before its change.
    if (epoch.holds(target, partition) && !epoch.owns(target, partition)) return;
    WallTime& oldest = out[partition].try_emplace(target, since).first->second;
    oldest = std::min(oldest, since);
  };
  for (const auto& [target, groups] : book.counts().targets()) {
    for (const auto& [partition, tally] : groups) {
      if (!book.is_dropping(target, partition)) note(partition, target, tally.oldest);
    }
  }
  for (const auto& mark : book.marks().list()) {
    if (mark.missed_since != WallTime::max()) note(mark.partition, mark.target, mark.missed_since);
  }
  return out;
}

/// A node has all writes from before its time, and one owner is enough. So a write is unconfirmed
/// only if as many nodes have missed it as the other sites have owners.
std::optional<WallTime> missed_by_all(const MissedSince& missed, const Epoch& epoch,
                                      PartitionId partition, NodeId self) {
  const auto owners = static_cast<std::size_t>(std::ranges::count_if(
      epoch.owners(partition), [&](NodeId owner) { return are_apart(epoch, self, owner); }));
  if (owners == 0 || missed.size() < owners) return std::nullopt;
  std::vector<WallTime> times;
  for (const auto& [node, since] : missed) times.push_back(since);
  std::ranges::sort(times);
  return times[owners - 1];
}

}  // namespace

std::map<PartitionId, WallTime> missed_by_other_sites(const HintBook& book, const Epoch& epoch,
                                                      NodeId self) {
  std::map<PartitionId, WallTime> out;
  for (const auto& [partition, missed] : missed_far(book, epoch, self)) {
    if (const auto since = missed_by_all(missed, epoch, partition, self)) out[partition] = *since;
  }
  return out;
}

void pass_on_missed_writes(HintBook& book, const Epoch* before, const Epoch& after, NodeId self) {
  if (after.sites().size() < 2) return;
  const Epoch& known = before != nullptr ? *before : after;
  for (const auto& [partition, missed] : missed_far(book, known, self)) {
    bool has_former_owner = false;
    for (const auto& [node, time] : missed) has_former_owner |= !after.holds(node, partition);
    const auto since = missed_by_all(missed, known, partition, self);
    if (!has_former_owner || !since || !after.holds(self, partition)) continue;
    for (const NodeId owner : after.owners(partition)) {
      const auto found = missed.find(owner);
      const bool is_known = found != missed.end() && found->second <= *since;
      if (!is_known && are_apart(after, self, owner)) book.marks().add(partition, owner, *since);
    }
  }
}

}  // namespace coterie::transfer
