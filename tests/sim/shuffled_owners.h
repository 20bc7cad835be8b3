#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "base/random.h"
#include "ring/transition/entries.h"

namespace coterie::sim {

/// Returns the epoch that begins to give random partitions other owners. The member `gone` gets no
/// partition; it may be zero.
inline EpochContents with_shuffled_owners(const Epoch& base, NodeId gone, Random& random) {
  std::vector<Handover> handovers;
  for (std::uint32_t p = 0; p < base.partitions(); ++p) {
    const PartitionId partition{p};
    const bool moves = random.chance(0.5) || p + 1 == base.partitions();
    if (!moves) continue;
    const auto owners = base.owners(partition);
    std::vector<NodeId> to(owners.begin(), owners.end());
    for (const Member& member : base.members()) {
      if (base.owns(member.id, partition) || member.id == gone) continue;
      auto& displaced = to[random.below(to.size())];
      // A new owner may only replace an old one, and not another new owner.
      if (base.owns(displaced, partition)) displaced = member.id;
    }
    if (std::ranges::equal(owners, to)) continue;
    handovers.push_back({.partition = partition, .new_owners = std::move(to)});
  }
  auto contents = transition::following(base);
  (void)transition::open_change(contents, std::move(handovers), {});
  return contents;
}

}  // namespace coterie::sim
