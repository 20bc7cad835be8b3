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

/// Orders the owners of each partition, so that every node is about equally often the first owner,
/// the second, and so on. The order matters because the first owner coordinates requests, and the
/// second takes over if it fails. A node's partitions have different second owners, so many nodes
/// share the work of a failed one.
///
/// `previous` has the same shape as `table`, or is empty. Owners keep their position in it if
/// possible. The partitions in the sorted list `fixed` always keep their order, which can make the
/// positions less even.
void spread_positions(OwnerTable& table, const std::vector<std::uint16_t>& previous,
                      std::span<const std::uint32_t> fixed, Random& random);

}  // namespace coterie
