#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

/// These functions work out how ongoing changes of owners constrain a new plan. A partition that is
/// already moving keeps its destination, and cannot move again until its change has ended.
namespace coterie::plan {

/// Returns the partitions of all changes under way, in ascending order.
[[nodiscard]] std::vector<std::uint32_t> fixed_partitions(const Epoch& base);

/// Returns the owners that each partition will have once all ongoing changes have ended, ordered
/// like EpochContents::owners. Partitions in a change that is being aborted keep their old owners.
[[nodiscard]] std::vector<NodeId> owners_when_ended(const Epoch& base);

/// Returns the members that leave the cluster when a running change finishes, sorted.
[[nodiscard]] std::vector<NodeId> already_leaving(const Epoch& base);
/// Returns, sorted, the members that an ongoing change of owners lists as dead.
[[nodiscard]] std::vector<NodeId> already_removed(const Epoch& base);

/// Returns how many copies a later plan must still move if the current plan results in `owners`.
/// This counts the copies by which nodes fall short of their fair shares, and those that exceed a
/// zone's limit. `owners` is ordered like EpochContents::owners. Returns 0 if no change is under
/// way.
[[nodiscard]] std::size_t left_for_later(const Epoch& base, const std::vector<Member>& members,
                                         std::span<const NodeId> owners);

/// Checks that no node that is staged to leave holds a partition whose owners are currently
/// changing. Otherwise returns `refused`, with a message that names the change to wait for.
[[nodiscard]] Result<void> check_free_to_go(const Epoch& base,
                                            std::span<const StagedChange> staged);

}  // namespace coterie::plan
