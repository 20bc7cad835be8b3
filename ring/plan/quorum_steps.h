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

/// The steps of a partition during a change. `aborting` leads back to `before`.
enum class QuorumStep : std::uint8_t { before, open, cut_over, finished, aborting };

/// Returns the name of a step, for people and for JSON.
[[nodiscard]] std::string_view name(QuorumStep step);

/// Checks that reads at `step` and the steps that may follow see all writes acknowledged at `step`.
/// They do if every write quorum for `w` shares an owner with every read quorum for `r`.
///
/// `open` has the old owners and, if the partition changes, the new ones. In a resize, `r` and `w`
/// are those of the old owners.
[[nodiscard]] bool reads_meet_writes(QuorumStep step, const transition::Groups& open,
                                     std::uint32_t r, std::uint32_t w);

/// The state of the quorums at a step, over all partitions and all buckets.
struct StepQuorums {
  QuorumStep step = QuorumStep::before;
  /// The number of partitions that cannot be written, because too few owners are left.
  std::uint32_t without_writes = 0;
  std::uint32_t without_reads = 0;
  /// The number of partitions in which a read of some bucket could miss an acknowledged write (see
  /// reads_meet_writes()).
  std::uint32_t not_met = 0;
  /// How many more nodes may fail while all partitions can be read and written. It does not matter
  /// which nodes fail.
  std::uint32_t may_fail = 0;

  [[nodiscard]] bool holds() const {
    return without_writes == 0 && without_reads == 0 && not_met == 0;
  }
};

/// Returns the quorums at each step, in the order of QuorumStep. A plan that moves no partition has
/// only the step `before`. A partition that is in another change is counted at every stage that
/// this change may still reach. `lost` nodes never answer, and `unsure` copies count towards no
/// quorum.
[[nodiscard]] std::vector<StepQuorums> quorum_steps(const Plan& plan, std::span<const NodeId> lost,
                                                    const MarkedCopies& unsure);

}  // namespace coterie::plan
