#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/transition/configuration.h"
#include "ring/transition/place_quorum.h"

namespace coterie::transition {

/// Determines which owners must answer a request in a partition's current configuration. Normally
/// the owners form one group. During a change of owners, a write may need two groups, the old
/// owners and the new, and enough of each group must answer. An owner in both groups counts for
/// both. So if the groups differ by one owner, a request needs at most one extra answer. (etcd's
/// raft counts joint configurations the same way, in quorum/joint.go. Other stores require W plus
/// the number of pending owners, which rejects some safe writes.)
///
/// A Quorum is copyable. It points into the configuration's owner lists, which must outlive it.
class Quorum {
 public:
  /// These functions build the quorum for a write or a read. `w` and `r` come from the bucket's
  /// settings or from the request, and range from 1 to the number of owners.
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, Needed w);
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, std::uint32_t w) {
    return of_write(configuration, {w, w});
  }
  [[nodiscard]] static Quorum of_read(const Configuration& configuration, std::uint32_t r);

  /// Returns the owners that must be asked, without duplicates, in the order listed in the epoch.
  /// If the quorum needs both the old and the new owners, the old owners come first.
  [[nodiscard]] std::vector<NodeId> targets() const;
  /// Returns true if the nodes in `answered` form a quorum. Their order does not matter, and nodes
  /// that are not in targets() are ignored.
  [[nodiscard]] bool is_reached(std::span<const NodeId> answered) const;
  /// Returns true if the quorum can still be reached when the nodes in `lost` never answer.
  [[nodiscard]] bool is_reachable_without(std::span<const NodeId> lost) const;
  [[nodiscard]] bool is_joint() const { return !second_.empty(); }

 private:
  Quorum(Needed needed, std::span<const NodeId> first, std::span<const NodeId> second)
      : needed_(needed), first_(first), second_(second) {}

  [[nodiscard]] PlaceQuorum over(std::span<const NodeId> targets) const;

  Needed needed_;
  std::span<const NodeId> first_;
  // The new owners, for a write during a change of owners. Such a write needs a quorum of both the
  // old and the new owners. Empty for all other requests.
  std::span<const NodeId> second_;
};

}  // namespace coterie::transition
