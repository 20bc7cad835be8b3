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

/// Returns how many copies a later plan must still move. A plan cannot touch partitions that are
/// already moving, so its result, `owners`, may leave nodes below their fair share or zones above
/// their limit. `owners` is ordered like EpochContents::owners. Returns 0 if no change is under
/// way.
[[nodiscard]] std::size_t left_for_later(const Epoch& base, const std::vector<Member>& members,
                                         std::span<const NodeId> owners);

/// Checks that the nodes that are staged to leave can do so now. A node cannot leave while one of
/// its partitions is changing owners. In that case the error is `refused`, and names the change to
/// wait for.
[[nodiscard]] Result<void> check_free_to_go(const Epoch& base,
                                            std::span<const StagedChange> staged);

}  // namespace coterie::plan
