#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/random.h"

namespace coterie {

/// The owners of all partitions in one flat list. Each owner is a node index, from 0 to nodes - 1.
/// Partition p's owners begin at owners[p * replicas].
struct OwnerTable {
  std::uint32_t nodes = 0;
  std::uint32_t replicas = 0;
  std::vector<std::uint16_t> owners;

  [[nodiscard]] std::uint32_t partitions() const {
    return static_cast<std::uint32_t>(owners.size() / replicas);
  }
};

/// A node index that means "no node", for example for a previous owner that has left the cluster.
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

/// Puts each owner that was one before at its position in `previous`. The new owners take the
/// positions that are left.
void keep_positions(OwnerTable& table, const std::vector<std::uint16_t>& previous);

}  // namespace coterie
