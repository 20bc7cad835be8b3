#pragma once

#include <cstdint>
#include <limits>
#include <set>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/autopilot/observation.h"
#include "ring/epoch.h"
#include "ring/plan/staged.h"

/// Evens out the measured bytes and requests of the members (docs/internals/autopilot.md).
namespace coterie::autopilot {

/// A member is relieved if it has more than this multiple of its fair share.
inline constexpr double overload = 1.2;
/// A disk sheds partitions if the member's data takes more than this share of the room for it.
inline constexpr double disk_filling = 0.8;

/// The load of one member. For `bytes` and `requests`, 1 is its fair share by weights and zones.
struct MemberLoad {
  NodeId node;
  double bytes = 0;
  double requests = 0;         ///< 0 if there are too few requests to compare
  double disk = 0;             ///< its data, divided by its data plus the free space
  bool is_overloaded = false;  ///< by bytes or requests, and by enough to matter
};

struct BalanceLimits {
  std::uint64_t bytes = std::numeric_limits<std::uint64_t>::max();  ///< the most that may move
  std::set<PartitionId> unmoved = {};      ///< partitions that must keep their owners
  std::set<PartitionId> unreordered = {};  ///< partitions that must keep their first owner
};

struct Balancing {
  plan::Balance change = {};  ///< has no moves if no plan is worth its cost
  /// The partitions that get a new owner, and those whose owners are only reordered; both sorted.
  std::vector<PartitionId> moved = {};
  std::vector<PartitionId> reordered = {};
  bool sheds = false;  ///< the moves relieve a disk that fills up, and nothing else
  std::vector<MemberLoad> before = {};  ///< of all members that hold data, sorted by id
  std::vector<MemberLoad> after = {};
  /// The partitions with so many requests that each of them alone overloads its first owner. Moving
  /// such a partition would only move the problem. The busiest is first.
  std::vector<PartitionId> too_hot = {};
};

/// Plans how to relieve the overloaded members. It first lets other owners coordinate, because that
/// moves no data. Then it moves partitions within their sites, and never into fewer zones. The
/// epoch must have no change under way. `requests` may be empty.
[[nodiscard]] Balancing balance(const Epoch& epoch, const plan::PlanFacts& facts,
                                std::span<const Requests> requests, const BalanceLimits& limits);

}  // namespace coterie::autopilot
