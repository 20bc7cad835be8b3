#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/random.h"

namespace coterie {

/// The owners of all partitions, as node numbers, one partition after the other. The owners of
/// partition p begin at index p * replicas.
struct OwnerTable {
  std::uint32_t nodes = 0;
  std::uint32_t replicas = 0;
  std::vector<std::uint16_t> owners;

  [[nodiscard]] std::uint32_t partitions() const {
    return static_cast<std::uint32_t>(owners.size() / replicas);
  }
};

/// The node number that stands for a previous owner which has left the cluster.
inline constexpr std::uint16_t no_node = 0xffff;

/// Orders the owners of each partition so that every node appears about equally often in each
/// position. The order matters because the first owner coordinates requests, and the second takes
/// over if the first fails. A node's partitions get different second owners, so a failed node's
/// load is spread over many nodes.
///
/// `previous` holds the previous order in the same layout as `table`, or is empty. Owners keep
/// their previous position where possible. The partitions in the sorted list `fixed` are never
/// reordered, which can make the distribution less even.
void spread_positions(OwnerTable& table, const std::vector<std::uint16_t>& previous,
                      std::span<const std::uint32_t> fixed, Random& random);

}  // namespace coterie
