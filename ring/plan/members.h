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

/// Chooses the voters that decide the epochs after `next`, sorted. It compares two groups:
/// - voters chosen from the members that are left when all changes have ended
/// - voters chosen from the current owners that are not dead
///
/// It returns the group that survives more failures, assuming that new nodes never answer. So a
/// change can still be aborted if its new nodes cannot be reached.
[[nodiscard]] std::vector<NodeId> voters_of(const EpochContents& next);

/// Takes the nodes in `leaving` out of the members, and chooses the voters again. Nodes that are
/// not members are ignored.
///
/// A node must stay a member while it owns or gets a partition, and while a change lists it as
/// removed. So call this for the epoch that finishes the change, after transition::take_step, or
/// for a later one.
///
/// Error: `refused` if a node must stay, or if fewer members than replicas would be left. `next` is
/// unchanged then.
[[nodiscard]] Result<void> settle_members(EpochContents& next, std::span<const NodeId> leaving);

}  // namespace coterie::plan
