#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

/// These functions tell how changes that are under way limit a new plan. A partition in such a
/// change gets the owners that the change gives it. It cannot move again before that change has
/// ended.
namespace coterie::plan {

/// Returns the partitions of all changes under way, in ascending order.
[[nodiscard]] std::vector<std::uint32_t> fixed_partitions(const Epoch& base);

/// Returns the owners after all changes under way have ended, ordered like EpochContents::owners. A
/// change that is being aborted leaves its partitions where they are.
[[nodiscard]] std::vector<NodeId> owners_when_ended(const Epoch& base);

/// Returns the members that leave the cluster when a running change finishes, sorted.
[[nodiscard]] std::vector<NodeId> already_leaving(const Epoch& base);
/// Returns the members that a change under way lists as dead, sorted.
[[nodiscard]] std::vector<NodeId> already_removed(const Epoch& base);

/// Returns how many copies must still move after a plan that leads to `owners`. It counts copies
/// that nodes lack to reach their shares, and copies that exceed a zone's limit. `owners` is
/// ordered like EpochContents::owners. Returns 0 if no change is under way.
[[nodiscard]] std::size_t left_for_later(const Epoch& base, const std::vector<Member>& members,
                                         std::span<const NodeId> owners);

/// Checks that a node that is to leave has no partition in a change under way. Error: `refused`;
/// the message names the change to wait for.
[[nodiscard]] Result<void> check_free_to_go(const Epoch& base,
                                            std::span<const StagedChange> staged);

}  // namespace coterie::plan
