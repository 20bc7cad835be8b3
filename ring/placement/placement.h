#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/placement/shares.h"

namespace coterie {

struct PlacementInput {
  std::vector<PlacementNode> nodes;  ///< the nodes that may own partitions, in any order
  std::uint32_t partitions = 0;
  std::uint32_t replicas = 0;
  /// The current owners, in the same layout as EpochContents::owners. Empty for the first
  /// placement. Owners that are not in `nodes` are replaced.
  std::vector<NodeId> previous_owners;
  /// A sorted list of the partitions whose owner lists must stay exactly as they are. All their
  /// owners must be in `nodes`.
  std::vector<std::uint32_t> fixed;
  /// The number of owners per partition in `previous_owners`. 0 means the same as `replicas`.
  std::uint32_t previous_replicas = 0;
  /// If true, an owner that stays keeps its position in the list, because the balancer may have
  /// chosen it. There must be previous owners, as many for each partition as `replicas`.
  bool keeps_order = false;
};

struct Placement {
  /// The new owners of all partitions, in the same layout as EpochContents::owners.
  std::vector<NodeId> owners;
  /// The number of copies that get a new owner. If there was no earlier placement, that is all
  /// copies.
  std::size_t moves = 0;
  /// The maximum number of owners that a partition has in any one zone. This is ceil(N / zones), or
  /// more if some zones have too few nodes.
  std::uint32_t zone_most = 0;
};

/// Decides which nodes own each partition (docs/architecture.md, Ring and placement). It has these
/// goals, in order of priority:
/// 1. The owners of a partition are distinct nodes.
/// 2. At most zone_most of them are in one zone.
/// 3. Each node carries its weighted share, rounded down or up (shares_beside).
/// 4. As few copies as possible move to a new owner.
///
/// Within these goals, it varies the owner sets, so that many nodes take over the work of a failed
/// one. It also spreads each node evenly over the positions in the lists of owners. The same input
/// gives the same output with every compiler.
///
/// Returns invalid_argument if there are fewer nodes than replicas, if a node is listed twice, or
/// if a weight or size is outside its limits.
[[nodiscard]] Result<Placement> place(const PlacementInput& input);

}  // namespace coterie
