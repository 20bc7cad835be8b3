#pragma once

#include <cstdint>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/change.h"
#include "ring/epoch.h"
#include "ring/transition/resize.h"
#include "ring/transition/sources.h"
#include "ring/transition/step.h"

/// These functions build the epochs for a change of owners. Each one modifies `next`, the contents
/// of the next epoch as returned by following(). The caller makes any related updates, for example
/// to members, weights and voters. Epoch::make and check_succession verify the result.
namespace coterie::transition {

/// Returns the smallest R and the smallest W that any bucket of the epoch ever had. Without
/// buckets, both are the number of replicas.
[[nodiscard]] SmallestQuorums smallest_quorums(const Epoch& epoch);

/// Returns `bucket` with its R and W recomputed for the number of copies after the running resize.
/// Quorums of the new owners use these values. Without a resize, R and W are unchanged.
[[nodiscard]] Bucket among_new(const Epoch& epoch, const Bucket& bucket);

/// Returns the contents of `base` with the next epoch number.
[[nodiscard]] EpochContents following(const Epoch& base);

/// Opens a change with the id next.number.number. `removed` lists the members that an operator has
/// declared dead; the change does not wait for their fences. `leaving` lists the members that leave
/// when the change finishes. Errors: `invalid_argument` if `handovers` is empty or names an unknown
/// partition; `refused` if a partition is already part of another change.
[[nodiscard]] Result<void> open_change(EpochContents& next, std::vector<Handover> handovers,
                                       std::vector<NodeId> removed,
                                       std::vector<NodeId> leaving = {});

/// Shuts out requests of earlier epochs, by opening a change in which every partition keeps its
/// owners. Once it has finished, no quorum accepts such a request. This has two effects:
/// - If a bucket once had a lower R, that R can be forgotten. An earlier, lower W is still
///   remembered, because old values may be on only that many owners.
/// - In linearizable buckets, refilled copies vote again.
///
/// The error is `refused` if a change is under way, or if no bucket is linearizable or ever had a
/// lower R.
[[nodiscard]] Result<void> open_fence(EpochContents& next);

/// Returns the change in progress that covers all partitions, or null if there is none. No bucket's
/// R or W may be altered during such a change.
[[nodiscard]] const Change* change_of_all(const EpochContents& contents);

/// Advances a change to its next stage, and increments the configuration numbers of its partitions.
/// After the step `finish` or `end_abort`, the partitions are stable and the change is removed from
/// `next`. Call this only when missing_for() reports nothing missing for any of the partitions.
///
/// Does not remove leaving members; plan::settle_members does that. Errors: `not_found`; `refused`
/// if the change is paused or at the wrong stage for `step`.
[[nodiscard]] Result<void> take_step(EpochContents& next, std::uint64_t change, Step step);

/// Marks `node` as dead in each change that still waits for it. Returns true if there was such a
/// change.
[[nodiscard]] bool remove_from_changes(EpochContents& next, NodeId node);

/// Returns true if a change under way treats `node` as dead. Such a node must not serve requests,
/// because the change does not wait for its fences.
[[nodiscard]] bool is_removed(const Epoch& epoch, NodeId node);

/// Pauses or resumes the change. Errors: `not_found`; `refused` if its stage is not `open`.
[[nodiscard]] Result<void> pause_change(EpochContents& next, std::uint64_t change, bool is_paused);

}  // namespace coterie::transition
