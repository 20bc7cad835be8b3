#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "ring/stage.h"

namespace coterie {

/// The owners that a change gives to one partition.
struct Handover {
  PartitionId partition;
  /// The partition's owners after the change, without duplicates. The preferred coordinator is
  /// first. Only a resize changes the number of owners.
  std::vector<NodeId> new_owners;

  bool operator==(const Handover&) const = default;
};

/// A change of owners that is under way, as an epoch describes it. Its partitions are all at the
/// same stage and take part in no other change. Epochs do not list a change that has ended.
struct Change {
  std::uint64_t id = 0;  ///< the number of the epoch that opened it
  Stage stage = Stage::open;
  bool is_paused = false;  ///< a paused change copies no records and does not reach the cut-over
  /// The members that an operator has declared dead, sorted. The change does not wait for their
  /// fences.
  std::vector<NodeId> removed;
  std::vector<Handover> handovers;  ///< sorted by partition; at least one
  /// The members that leave the cluster when the change finishes; sorted. They own no partitions
  /// outside this change, and get no new ones. If the change is aborted, they stay members.
  std::vector<NodeId> leaving;

  bool operator==(const Change&) const = default;
};

}  // namespace coterie
