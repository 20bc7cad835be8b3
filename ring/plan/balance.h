#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "ring/epoch.h"
#include "ring/partition_marks.h"

/// Measures how evenly the copies of a ring are spread, and how many nodes or zones may fail. In
/// these functions, `owners` lists the owners of all partitions, one partition after the other, and
/// `members` are the members of the same ring.
namespace coterie::plan {

/// The node that holds the most copies relative to its fair share.
struct FullestNode {
  NodeId node;
  /// The node's number of copies divided by its fair share, so 1 is ideal. The fair share is
  /// proportional to the node's weight, as far as the zones and the number of nodes allow.
  double load = 0;
};

[[nodiscard]] FullestNode fullest_node(std::span<const Member> members,
                                       std::span<const NodeId> owners, std::uint32_t replicas,
                                       std::span<const Site> sites = {});

/// How many nodes, or whole zones, can fail in the worst case without any partition losing a quorum
/// for any bucket.
struct Tolerance {
  std::uint32_t nodes = 0;
  std::uint32_t zones = 0;

  bool operator==(const Tolerance&) const = default;
};

/// Returns how many more nodes and zones can fail before a bucket of `epoch` loses a quorum. `lost`
/// nodes and `unsure` copies count as already failed. In linearizable buckets, so do the copies
/// `without_votes`. `sites` divide the owners.
[[nodiscard]] Tolerance tolerance_of(const Epoch& epoch, std::span<const Member> members,
                                     std::span<const NodeId> owners, std::span<const NodeId> lost,
                                     const MarkedCopies& unsure,
                                     const MarkedCopies& without_votes = {},
                                     std::span<const Site> sites = {});

/// Returns how many zones can fail in the worst case without losing more than `spare` copies.
/// `copies` maps each zone to its number of copies.
[[nodiscard]] std::uint32_t zones_to_spare(const std::map<std::string_view, std::uint32_t>& copies,
                                           std::uint32_t spare);

/// How many nodes and zones may fail, before and after a change. `before` and `after` count
/// unreachable nodes as failed. `before_whole` and `after_whole` assume that all nodes answer.
struct ToleranceChange {
  Tolerance before;
  Tolerance after;
  Tolerance before_whole;
  Tolerance after_whole;
};
/// Returns a warning if the cluster survives fewer node failures after the change than before, and
/// another one if it survives fewer zone failures.
[[nodiscard]] std::vector<std::string> tolerance_warnings(const ToleranceChange& change);

}  // namespace coterie::plan
