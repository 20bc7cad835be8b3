#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"

namespace coterie {

/// The highest weight of a PlacementNode. It is above that of members, to leave room for tilts.
inline constexpr std::uint32_t placement_weight_most = 1U << 24;

/// A node that partitions can be placed on.
struct PlacementNode {
  NodeId id;
  std::string zone;
  std::uint32_t weight = 1;
};

/// The number of copies that a node should hold according to its weight, rounded down and up.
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
  /// The minimum and maximum number of copies for each node, in the order of the input nodes.
  std::vector<LoadBounds> loads;
};

/// Divides all copies (partitions x replicas) among the nodes by weight, in exact integer
/// arithmetic. Two limits apply, and any excess is spread over the other nodes by weight:
/// - A node carries at most one copy of each partition.
/// - A zone carries at most zone_most x partitions copies.
///
/// The result gives each node a minimum and a maximum number of copies. place() can achieve any
/// distribution of all copies that stays within these bounds and the per-zone limits.
///
/// There must be at least one replica, at least as many nodes as replicas, and no weight of 0.
[[nodiscard]] Shares shares_of(std::span<const PlacementNode> nodes, std::uint32_t partitions,
                               std::uint32_t replicas);

/// Divides the copies among the nodes by weight, like shares_of(), but some partitions keep their
/// owners. `fixed` says how many of these partitions each node owns. If that is more than the
/// node's share, the node keeps them and gets no others. The other nodes divide the rest by weight.
/// The per-zone limits apply only to partitions that are not fixed.
[[nodiscard]] Shares shares_beside(std::span<const PlacementNode> nodes, std::uint32_t partitions,
                                   std::uint32_t replicas, std::span<const std::uint32_t> fixed);

}  // namespace coterie
