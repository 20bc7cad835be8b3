#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "node/common/copy_health.h"
#include "ring/epoch.h"

namespace coterie::admin {

/// The most endangered partitions: those that can tolerate the fewest further node failures before
/// they lose their quorum.
struct ThinPartitions {
  /// How many partitions are closest to losing their quorum. It is 0 if all copies of all
  /// partitions are reachable.
  std::uint32_t partitions = 0;
  /// How many more nodes each of the most endangered partitions can lose and still have a quorum.
  /// Empty if the quorum is already lost.
  std::optional<std::uint32_t> spare;
  /// The ids of the partitions that are closest to losing their quorum. The list is cut off after
  /// limits::partitions_named entries.
  std::vector<PartitionId> first;
  struct Lacking {
    NodeId node;
    std::uint32_t partitions = 0;
  };
  /// The unavailable owners of the partitions that are closest to losing their quorum, ordered by
  /// id. An owner is unavailable if it is unreachable, or its copy has any CopyTrouble.
  std::vector<Lacking> lacking;
  /// The owners that still serve the partitions that are closest to losing their quorum, ordered by
  /// id.
  std::vector<NodeId> resting_on;
};

/// How well the reachable nodes can serve the partitions. A partition whose owners are changing
/// needs quorums of both the old and the new owners.
struct Availability {
  std::uint32_t partitions = 0;
  std::uint32_t full = 0;  // partitions whose copies can all be reached, and all count
  // Partitions that have a quorum, but also a copy with a CopyTrouble.
  std::uint32_t short_of_copies = 0;
  std::uint32_t without_quorum = 0;
  std::uint32_t read_only = 0;  // those of `without_quorum` that lack it only because of full disks
  std::uint32_t changing = 0;   // partitions whose owners are changing
  std::uint32_t refilling = 0;  // partitions with a copy that can be reached but may lack data
  /// Partitions with a copy that can be reached, but does not vote in linearizable buckets.
  std::uint32_t without_votes = 0;
  /// The highest R or W of all buckets: no request needs more owners than this.
  std::uint32_t quorum = 0;
  /// How many more nodes, whichever they are, can fail without any partition losing its quorum.
  /// `zones_may_fail` is the same for whole zones. Both are 0 if a quorum is already lost.
  std::uint32_t nodes_may_fail = 0;
  std::uint32_t zones_may_fail = 0;
  ThinPartitions thin;
};

/// Computes the availability if only the members in `reachable` answer. Each copy counts for what
/// copy_health() says that it can do. Without a `view`, all copies of those members are sound. The
/// result is exact, because every partition is checked.
[[nodiscard]] Availability availability_of(const Epoch& epoch, const std::set<NodeId>& reachable,
                                           const RingView* view = nullptr);

/// Returns, in ascending order, the partitions that would lose a quorum if `node` also became
/// unreachable. Checks only the partitions that `node` holds or is receiving.
[[nodiscard]] std::vector<PartitionId> resting_on(const Epoch& epoch,
                                                  const std::set<NodeId>& reachable,
                                                  const RingView* view, NodeId node);

/// Returns the health of a copy under the same assumptions.
[[nodiscard]] CopyHealth health_among(const Epoch& epoch, const std::set<NodeId>& reachable,
                                      const RingView* view, NodeId node, PartitionId partition);

}  // namespace coterie::admin
