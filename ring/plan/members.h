#pragma once

#include <span>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

namespace coterie::plan {

/// Returns the members after all staged changes and all changes under way, sorted by id.
[[nodiscard]] std::vector<Member> target_members(const Epoch& base,
                                                 std::span<const StagedChange> staged);

/// Returns the dead nodes that the staged changes remove, sorted. A change does not wait for the
/// fences of these nodes, because the operator has made sure that they are dead.
[[nodiscard]] std::vector<NodeId> removed_nodes(std::span<const StagedChange> staged);

/// Returns a sorted list of the voters for the epochs after `next`. It compares two groups:
/// - voters chosen from the members that are left when all changes have ended
/// - voters chosen from the current owners that are not dead
///
/// It returns the group that survives more failures, assuming that new nodes never answer. So a
/// change can still be aborted if its new nodes cannot be reached.
[[nodiscard]] std::vector<NodeId> voters_of(const EpochContents& next);

/// Removes the nodes in `leaving` from the members, and chooses the voters again. Nodes that are
/// not members are ignored.
///
/// A node must stay a member while it owns or is receiving a partition, and while a change lists it
/// as removed. So call this on the epoch that finishes the change (after transition::take_step), or
/// on a later epoch.
///
/// Error: `refused` if a node must stay, or if fewer members than replicas would be left. In that
/// case `next` is unchanged.
[[nodiscard]] Result<void> settle_members(EpochContents& next, std::span<const NodeId> leaving);

}  // namespace coterie::plan
