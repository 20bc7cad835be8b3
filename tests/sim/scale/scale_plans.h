#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "ring/epoch.h"

namespace coterie::sim {

struct RingSize {
  std::size_t nodes = 0;
  std::uint32_t partitions = 0;
  std::size_t sites = 1;  // 1 means a cluster without sites
};

/// Returns the first epoch of a cluster with one bucket. Each site has three zones and three
/// copies.
[[nodiscard]] Epoch ring_of(RingSize size, std::vector<NodeId> ids);
[[nodiscard]] std::vector<NodeId> some_ids(std::size_t nodes);
/// Returns a member that is not part of ring_of(), in the same site and zone as `neighbour`.
[[nodiscard]] Member newcomer(const Member& neighbour);

/// The costs of planning, in processor time of this machine.
struct PlanCost {
  double plan_ms = 0;  // time that make_plan() takes
  // Time that report_of() takes if the sizes of all partitions are known.
  double report_ms = 0;
  std::size_t changing = 0;     // partitions that the change moves
  std::size_t moved = 0;        // copies that move
  std::size_t least_moves = 0;  // copies that every possible plan must move
};
struct PlanOf {
  const char* change;
  PlanCost cost;
};
/// Measures three plans: a join that leads to a cluster of this size, a leave from such a cluster,
/// and a replacement in a cluster with one node less.
[[nodiscard]] std::vector<PlanOf> measure_plans(RingSize size);

/// What an epoch costs a node.
struct EpochCost {
  std::size_t bytes = 0;       // size on the disk and in messages
  std::size_t heap_bytes = 0;  // size in memory
  double encode_ms = 0;
  double decode_ms = 0;  // includes the checks of a received epoch
  double birth_ms = 0;   // makes the first epoch, with the placement of all partitions
};
[[nodiscard]] EpochCost measure_epoch(RingSize size);

}  // namespace coterie::sim
