#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/change.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

namespace coterie::plan {

/// The staged changes, and the epoch that begins them. The *target* is the ring after this change
/// and all others under way have ended.
///
/// `next` opens the change. Nodes that leave are still members in `next`, because they own
/// partitions until the change finishes. The epoch that finishes the change removes the nodes in
/// `leaving` and chooses the voters of the target (settle_members() in members.h).
///
/// If the change is aborted, no partition has moved, but the members stay as in `next`. A node that
/// joined then owns nothing, and later plans start from there.
struct Plan {
  /// The staged changes, sorted so that the order in which operators staged them does not matter.
  std::vector<StagedChange> staged;
  std::vector<Member> members;  ///< the members once all changes have ended, sorted by id
  /// The owners once all changes have ended, ordered like EpochContents::owners.
  std::vector<NodeId> owners;
  /// The partitions that get other owners, or the same owners in another order; sorted by
  /// partition. If there are none, the plan is done as soon as `next` is decided.
  std::vector<Handover> handovers;
  std::vector<NodeId> leaving;  ///< members of `next` that leave when the change finishes; sorted
  /// Dead nodes that this change removes without waiting for them; sorted.
  std::vector<NodeId> removed;
  Epoch next;  ///< the epoch that begins the change
  /// The number of copies that should move, but whose partitions are part of changes under way.
  /// Once those changes have ended, a new plan moves these copies, even if nothing is staged.
  std::size_t left_for_later = 0;
  /// A hash of this plan and of the epoch from which it was made. An operator who commits the plan
  /// names this hash. The same epoch and the same staged changes, in any order, give the same hash
  /// on every node.
  std::uint64_t hash = 0;
};

/// Makes a plan for the staged changes. It moves as few copies as possible (place()), and gives the
/// partitions of a replaced node to the node that replaces it. If nothing is staged, the plan moves
/// every partition to where it should be. `former` lists nodes that were members once.
///
/// If changes are under way, the plan runs beside them. Their partitions count for shares and zones
/// as if those changes had ended, and only other partitions move. A node cannot leave while such a
/// change includes one of its partitions. The plan is refused if those changes block more than half
/// of its moves. A resize includes all partitions, so it runs beside no other change.
///
/// Errors: those of stage(), because the staged changes may be older than `base`; `refused` if the
/// plan must wait for a change under way, or if there is nothing to do.
[[nodiscard]] Result<Plan> make_plan(const Epoch& base, std::span<const StagedChange> staged,
                                     std::span<const NodeId> former);

}  // namespace coterie::plan
