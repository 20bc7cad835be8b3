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

/// Checks that each site has enough members for its copies, and that each member can get copies.
/// The error is `refused`, and says what to stage.
[[nodiscard]] Result<void> check_members_fit(std::span<const Member> members,
                                             std::span<const Site> sites);

/// Returns the dead nodes that the staged changes remove, sorted. A change does not wait for the
/// fences of these nodes, because the operator has made sure that they are dead.
[[nodiscard]] std::vector<NodeId> removed_nodes(std::span<const StagedChange> staged);

/// Returns the voters for the epochs after `next`, sorted.
///
/// They are normally chosen from the nodes that will be members once all changes have ended. But it
/// must be possible to abort a change even if its new nodes never answer. If voters chosen from the
/// current owners would survive more failures in that case, those are returned instead. Nodes that
/// are being removed as dead are never chosen.
[[nodiscard]] std::vector<NodeId> voters_of(const EpochContents& next);

/// Removes the nodes in `leaving` from the members of `next`, and chooses the voters again. Nodes
/// that are not members are ignored.
///
/// A node must stay a member while it owns or is receiving a partition, or is in the `removed` list
/// of a running change. So `next` must be the epoch that finishes the change (after
/// transition::take_step), or a later one.
///
/// Returns `refused` and leaves `next` unchanged if a node must stay, or if fewer members than
/// replicas would be left.
[[nodiscard]] Result<void> settle_members(EpochContents& next, std::span<const NodeId> leaving);

}  // namespace coterie::plan
