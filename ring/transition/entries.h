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

/// These functions make the epochs of a change of owners. Each function changes `next`, the
/// contents of the next epoch, which following() made. The caller adds what else changes with it,
/// such as members, weights and voters. Epoch::make and check_succession verify the result.
namespace coterie::transition {

/// Returns the smallest R and the smallest W that any bucket of the epoch ever had. Without
/// buckets, both are the number of replicas.
[[nodiscard]] SmallestQuorums smallest_quorums(const Epoch& epoch);

/// Returns the bucket with the R and W that apply to the new owners. They differ from the current
/// ones only during a resize.
[[nodiscard]] Bucket among_new(const Epoch& epoch, const Bucket& bucket);

/// Returns the contents of `base` with the next epoch number.
[[nodiscard]] EpochContents following(const Epoch& base);

/// Opens a change, whose id is next.number.number. `removed` are members that an operator has
/// declared dead, so the change does not wait for their fences. `leaving` are the members that
/// leave when the change finishes. Errors: `invalid_argument` if there is no handover, or a
/// partition does not exist; `refused` if a partition is in another change, which must end first.
[[nodiscard]] Result<void> open_change(EpochContents& next, std::vector<Handover> handovers,
                                       std::vector<NodeId> removed,
                                       std::vector<NodeId> leaving = {});

/// Opens a change in which every partition keeps its owners. Once it has finished, no quorum
/// accepts a request of an earlier epoch. This has two effects:
/// - Each bucket's lowest R becomes its current R. Its lowest W stays, because old values may still
///   be on only that many owners.
/// - In linearizable buckets, refilled copies vote again.
///
/// The error is `refused` if a change is under way, or if no bucket is linearizable or ever had a
/// lower R.
[[nodiscard]] Result<void> open_fence(EpochContents& next);

/// Returns the change under way that includes every partition, or null if there is none. While it
/// runs, R and W of buckets cannot change.
[[nodiscard]] const Change* change_of_all(const EpochContents& contents);

/// Takes all partitions of the change to its next stage, with their next configuration numbers.
/// After `finish` and `end_abort` they are stable, and the change is no longer listed. Before the
/// call, missing_for() must say for every partition that nothing is missing. The members stay as
/// they are: plan::settle_members removes those that leave with a finished change. Errors:
/// `not_found`; `refused` if the change is at another stage or paused.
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
