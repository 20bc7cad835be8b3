#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"

namespace coterie {

/// A node that partitions can be placed on.
struct PlacementNode {
  NodeId id;
  std::string zone;
  std::uint32_t weight = 1;
};

/// A node's share of all copies by weight, rounded down and rounded up.
struct LoadBounds {
  std::uint32_t least = 0;
  std::uint32_t most = 0;

  bool operator==(const LoadBounds&) const = default;
};

/// The number of copies that each node should carry.
struct Shares {
  /// How many owners of a partition may be in the same zone. This is ceil(N / zones). If some zones
  /// have too few nodes for that, it is the smallest number that works.
  std::uint32_t zone_most = 0;
  std::vector<LoadBounds> loads;  ///< for each node, in the order of the input
};

/// Divides all copies (partitions x replicas) among the nodes by weight, in exact integer
/// arithmetic. Copies beyond these two limits go to the other nodes by weight:
/// - A node carries at most one copy of each partition.
/// - A zone carries at most zone_most x partitions copies.
///
/// place() can reach any loads within the returned bounds, if they have the right sum and respect
/// the zones' limits.
///
/// There must be at least one replica, at least as many nodes as replicas, and no weight of 0.
[[nodiscard]] Shares shares_of(std::span<const PlacementNode> nodes, std::uint32_t partitions,
                               std::uint32_t replicas);

/// Like shares_of(), but some partitions keep their owners. `fixed` says how many of these
/// partitions each node owns. If that is more than the node's share, the node keeps them and gets
/// no others. The other nodes divide the rest by weight. The limits of zones hold only for
/// partitions that are not fixed.
[[nodiscard]] Shares shares_beside(std::span<const PlacementNode> nodes, std::uint32_t partitions,
                                   std::uint32_t replicas, std::span<const std::uint32_t> fixed);

}  // namespace coterie
