#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/transition/configuration.h"

namespace coterie::transition {

/// The smallest R and W that any bucket has ever had. A change of owners uses them to compute how
/// many owners it must wait for before its next stage. The current R and W would not be safe,
/// because requests with earlier values may still be in flight.
struct SmallestQuorums {
  std::uint32_t r = 1;
  std::uint32_t w = 1;
  /// The smallest R and W that any bucket will have after a resize. They apply to the new owners.
  std::uint32_t new_r = r;
  std::uint32_t new_w = w;
};

/// Returns the nodes that the change adds to the partition's owners, sorted by id. In this function
/// and those below, `configuration` must have a change in progress.
[[nodiscard]] std::vector<NodeId> gained(const Configuration& configuration);
/// Returns the new owners that need records from the old ones before the cut-over, sorted by id.
/// Normally this equals gained(). In a resize it also includes the owners that keep the partition.
[[nodiscard]] std::vector<NodeId> receivers(const Configuration& configuration);
/// Returns the old owner that `new_owner` replaces. Each gained owner replaces a different one.
/// Returns nullopt if `new_owner` was an owner before, or if the change is a resize.
[[nodiscard]] std::optional<NodeId> displaced_by(const Configuration& configuration,
                                                 NodeId new_owner);
/// Returns the old owner that the new owner `receiver` first asks for a stream. It is one of the
/// owners in its site that give up the partition. Returns nullopt if all of them stay.
[[nodiscard]] std::optional<NodeId> first_source(const Configuration& configuration,
                                                 NodeId receiver);
/// Returns the old owners in the order in which `receiver` asks them if the first source is not
/// enough. Sites that still lack sources come first, and the receiver's own site before others.
[[nodiscard]] std::vector<NodeId> sources_in_order(const Configuration& configuration,
                                                   NodeId receiver, std::span<const NodeId> covered,
                                                   std::span<const NodeId> removed);

/// Returns true if an old owner may send its copy to a new owner. It must first have promised
/// durably (its fence, `fenced`) to refuse requests from before the change of owners, which began
/// with configuration `opened`. Otherwise it could send a record, and then accept a write to that
/// record which never reaches the new owner.
[[nodiscard]] bool may_serve_stream(ConfigurationNumber fenced, ConfigurationNumber opened);

/// Returns true if a new owner has all writes that were acknowledged before the change. `covered`
/// lists the old owners from which it has copied everything that they stored before they fenced the
/// change. One of these conditions must hold:
/// - The node was an owner before the change.
/// - `covered` has the owner that the node replaces. Any other single owner may have missed a
///   write.
/// - `covered` has at least N-W+1 old owners. Each write reached W owners, so one of these has it.
///   It must also meet every majority of each site, because only one site may hold a local write.
///
/// In a resize, only the last condition counts. An owner that stays is then one of its own sources,
/// if its copy is not unsure.
///
/// If an operator has `removed` so many owners that fewer than N-W+1 are left, the remaining ones
/// are enough. Writes that only removed owners had are lost; the operator was warned of that.
[[nodiscard]] bool is_covered(const Configuration& configuration, NodeId new_owner,
                              std::span<const NodeId> covered, std::span<const NodeId> removed,
                              SmallestQuorums smallest);

}  // namespace coterie::transition
