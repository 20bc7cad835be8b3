#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/partition_marks.h"

namespace coterie::admin {

/// The partitions that are closest to losing their quorum: they tolerate the fewest further node
/// failures.
struct ThinPartitions {
  /// The number of these partitions. It is 0 if all copies of all partitions can be reached.
  std::uint32_t partitions = 0;
  /// How many more nodes each of these partitions can lose and still have its quorum. Empty if the
  /// quorum is missing already.
  std::optional<std::uint32_t> spare;
  /// The first limits::partitions_named of the partitions that are closest to losing their quorum.
  std::vector<PartitionId> first;
  struct Lacking {
    NodeId node;
    std::uint32_t partitions = 0;
  };
  /// The unreachable nodes of these partitions, ordered by id.
  std::vector<Lacking> lacking;
  /// The reachable nodes of these partitions, ordered by id.
  std::vector<NodeId> resting_on;
};

/// How well the reachable nodes can serve the partitions. A partition whose owners are changing
/// needs quorums of both the old and the new owners.
struct Availability {
  std::uint32_t partitions = 0;
  std::uint32_t full = 0;             // partitions whose copies can all be reached
  std::uint32_t short_of_copies = 0;  // partitions that miss a copy, but have their quorums
  std::uint32_t without_quorum = 0;
  std::uint32_t changing = 0;   // partitions whose owners change
  std::uint32_t refilling = 0;  // partitions with a copy that can be reached but may lack data
  /// The highest R or W of all buckets: no request needs more owners than this.
  std::uint32_t quorum = 0;
  /// How many more nodes may fail, no matter which, while every partition keeps its quorum.
  /// `zones_may_fail` counts whole zones in the same way. Both are 0 if a quorum is missing
  /// already.
  std::uint32_t nodes_may_fail = 0;
  std::uint32_t zones_may_fail = 0;
  ThinPartitions thin;
};

/// Computes the availability if only the members in `reachable` answer. Copies in `unsure` do not
/// count. The result is exact, because every partition is checked.
[[nodiscard]] Availability availability_of(const Epoch& epoch, const std::set<NodeId>& reachable,
                                           const MarkedCopies& unsure = {});

/// Returns the partitions that would lose their quorum if `node` could not be reached either, in
/// ascending order. Only partitions of which `node` holds or gets a copy are checked.
[[nodiscard]] std::vector<PartitionId> resting_on(const Epoch& epoch,
                                                  const std::set<NodeId>& reachable,
                                                  const MarkedCopies& unsure, NodeId node);

}  // namespace coterie::admin
