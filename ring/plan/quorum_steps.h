#pragma once

#include <cstdint>
#include <span>
#include <string>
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

/// Returns true if no read can miss a write that was acknowledged at `step`. For that, every write
/// quorum must share an owner with every read quorum. Reads are checked at `step` and at each step
/// that may come next.
///
/// `open` lists the partition's old owners and, if it is moving, its new ones. `r` and `w` are the
/// bucket's R and W. During a resize, pass the R and W of the old owners.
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
  /// The sites that may fail, one at a time, while a majority of all copies is left.
  std::vector<std::string> sites_that_may_fail = {};

  [[nodiscard]] bool holds() const {
    return without_writes == 0 && without_reads == 0 && not_met == 0;
  }
};

/// Checks, for each step of `plan`, whether all partitions keep their read and write quorums.
/// Returns one result per step, in QuorumStep order. `lost` nodes and `unsure` copies count towards
/// no quorum. Copies `without_votes` count towards no quorum of a linearizable bucket, until the
/// plan gives their partition a new configuration.
///
/// A plan that moves no partition has only the step `before`. A partition that is already part of
/// another change is checked at every stage that the other change may still reach.
[[nodiscard]] std::vector<StepQuorums> quorum_steps(const Plan& plan, std::span<const NodeId> lost,
                                                    const MarkedCopies& unsure,
                                                    const MarkedCopies& without_votes = {});

}  // namespace coterie::plan
