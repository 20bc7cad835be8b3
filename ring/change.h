#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "ring/stage.h"

namespace coterie {

/// The new owners of one partition in a change.
struct Handover {
  PartitionId partition;
  /// The partition's owners after the change, without duplicates. The preferred coordinator is
  /// first. Only a resize changes the number of owners.
  std::vector<NodeId> new_owners;

  bool operator==(const Handover&) const = default;
};

/// An epoch's description of a change of owners in progress. All partitions in the change are at
/// the same stage and belong to no other change. Once a change has ended, epochs no longer list it.
struct Change {
  std::uint64_t id = 0;  ///< the number of the epoch that opened this change
  Stage stage = Stage::open;
  bool is_paused = false;  ///< a paused change copies no records and does not reach the cut-over
  /// The members that an operator has declared dead, sorted. The change does not wait for their
  /// fences.
  std::vector<NodeId> removed;
  /// The partitions that move, each with its new owners. Sorted by partition, and never empty.
  std::vector<Handover> handovers;
  /// The members that leave the cluster when the change finishes; sorted. They own no partitions
  /// outside this change, and get no new ones. If the change is aborted, they stay members.
  std::vector<NodeId> leaving;

  bool operator==(const Change&) const = default;
};

}  // namespace coterie
