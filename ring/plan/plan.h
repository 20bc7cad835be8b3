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

/// A plan for the staged changes, including the epoch that starts them. The *target* is the ring
/// after this change and all others in progress have ended.
///
/// The epoch `next` opens the change. Leaving nodes are still members in `next`, because they own
/// partitions until the change finishes. The epoch that finishes the change removes the nodes in
/// `leaving` and chooses the voters of the target (settle_members() in members.h).
///
/// If the change is aborted, no partition moves, but the members stay as in `next`. A newly joined
/// node is then a member without partitions, and later plans start from that state.
struct Plan {
  /// The staged changes, sorted so that the order in which operators staged them does not matter.
  std::vector<StagedChange> staged;
  std::vector<Member> members;  ///< the members once all changes have ended, sorted by id
  /// The owners of all partitions once all changes have ended, one partition after the other (as in
  /// EpochContents::owners).
  std::vector<NodeId> owners;
  /// The partitions whose owners change or are reordered, sorted by partition. If there are none,
  /// the plan is complete as soon as `next` is decided.
  std::vector<Handover> handovers;
  /// The nodes that stay members during the change and leave when it finishes; sorted.
  std::vector<NodeId> leaving;
  /// Dead nodes that this change removes without waiting for them; sorted.
  std::vector<NodeId> removed;
  Epoch next;  ///< the epoch that begins the change
  /// The number of copies that should move but cannot yet, because their partitions are involved in
  /// a change in progress. After that change, a new plan moves these copies, even if nothing is
  /// staged.
  std::size_t left_for_later = 0;
  /// A hash of this plan and of the epoch from which it was made. An operator passes this hash to
  /// commit the plan. The same epoch and the same staged changes, in any order, give the same hash
  /// on every node.
  std::uint64_t hash = 0;
};

/// Computes a plan for the staged changes. The plan moves as few copies as possible (place()), and
/// gives the partitions of a replaced node to its replacement. If nothing is staged, the plan only
/// rebalances the ring. `former` lists the former members.
///
/// The plan may run alongside changes in progress. It does not move their partitions, and it
/// balances nodes and zones as if those changes had ended. A node cannot leave while such a change
/// includes one of its partitions. The plan is refused if those changes block more than half of its
/// moves. A resize includes all partitions, so it cannot overlap with any other change.
///
/// Errors: those of stage(), because a staged change may no longer be valid in `base`; `refused` if
/// the plan must wait for a change in progress, or if there is nothing to do.
[[nodiscard]] Result<Plan> make_plan(const Epoch& base, std::span<const StagedChange> staged,
                                     std::span<const NodeId> former);

}  // namespace coterie::plan
