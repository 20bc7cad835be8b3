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

/// The owners that must answer a request at the current stage of a partition. Normally they are one
/// group. While writes need old and new owners they are two groups, and enough owners of each group
/// must answer. An owner in both groups counts for both. So if the groups differ in one owner, a
/// request needs at most one more answer. (etcd's raft counts joint configurations the same way,
/// quorum/joint.go. Other stores ask for W plus the number of pending owners, which refuses some
/// writes that are safe.)
///
/// It borrows the owners of the configuration, and can be copied.
class Quorum {
 public:
  /// `w` and `r` are those of the bucket or the request, from 1 to the number of owners.
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, Needed w);
  [[nodiscard]] static Quorum of_write(const Configuration& configuration, std::uint32_t w) {
    return of_write(configuration, {w, w});
  }
  [[nodiscard]] static Quorum of_read(const Configuration& configuration, std::uint32_t r);

  /// Returns all owners of both groups without duplicates, the first group first, in the order of
  /// the epoch.
  [[nodiscard]] std::vector<NodeId> targets() const;
  /// Returns true if the nodes in `answered` are enough. Their order does not matter, and nodes
  /// that are not targets() are ignored.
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
  std::span<const NodeId> second_;  // empty if there is only one group
};

}  // namespace coterie::transition
