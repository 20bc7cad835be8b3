#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "ring/partition_marks.h"
#include "ring/plan/plan.h"
#include "ring/transition/place_quorum.h"

namespace coterie::plan {

/// The steps that a partition goes through in a change of owners. `aborting` leads back to
/// `before`.
enum class QuorumStep : std::uint8_t { before, open, cut_over, finished, aborting };

/// Returns the name of a step, as used in text and JSON output.
[[nodiscard]] std::string_view name(QuorumStep step);

/// Checks that reads at `step` and at each possible next step see all writes acknowledged at
/// `step`. They do if every write quorum for `w` shares an owner with every read quorum for `r`.
///
/// `open` contains the old owners and, if the partition is moving, the new ones. In a resize, `r`
/// and `w` are the values for the old owners.
[[nodiscard]] bool reads_meet_writes(QuorumStep step, const transition::Groups& open,
                                     std::uint32_t r, std::uint32_t w);

/// Counts the partitions that have quorum problems, in any bucket, at one step of a change of
/// owners.
struct StepQuorums {
  QuorumStep step = QuorumStep::before;
  /// The number of partitions that cannot be written, because too few owners are left.
  std::uint32_t without_writes = 0;
  std::uint32_t without_reads = 0;
  /// The number of partitions in which a read of some bucket could miss an acknowledged write (see
  /// reads_meet_writes()).
  std::uint32_t not_met = 0;
  /// How many more node failures the cluster tolerates in the worst case, with all partitions still
  /// readable and writable.
  std::uint32_t may_fail = 0;

  [[nodiscard]] bool holds() const {
    return without_writes == 0 && without_reads == 0 && not_met == 0;
  }
};

/// Returns the state of the quorums at each step of `plan`, in QuorumStep order. A plan that moves
/// no partition has only the step `before`. A partition that is already part of another change is
/// checked at every stage that the other change may still reach. Assumes that `lost` nodes never
/// answer, and that `unsure` copies do not count towards any quorum.
[[nodiscard]] std::vector<StepQuorums> quorum_steps(const Plan& plan, std::span<const NodeId> lost,
                                                    const MarkedCopies& unsure);

}  // namespace coterie::plan
