#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/wire/messages_changes.h"

namespace coterie {

/// What one shard has stored durably. Changes of owners wait for this before they enter their next
/// stage.
struct ShardEvidence {
  ShardIndex shard;
  std::vector<wire::PartitionEvidence> partitions;
  /// The writes that this node still keeps for other nodes while it leaves the cluster. `hints` is
  /// their number. `epoch` is an epoch in which the node is leaving, and so accepts no new ones.
  struct Keeps {
    EpochNumber epoch;
    std::uint64_t hints = 0;

    bool operator==(const Keeps&) const = default;
  };
  std::optional<Keeps> keeps;  ///< empty unless this node leaves the cluster
};

/// Says how much a shard's log holds.
struct OwnLog {
  /// A random number that was chosen when the log was created; 0 if the log is not open.
  std::uint64_t log_id = 0;
  std::uint64_t synced = 0;  ///< the last position that is synced
  std::uint64_t last = 0;    ///< the last position that was written
};

}  // namespace coterie
