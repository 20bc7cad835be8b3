#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/wire/messages_changes.h"

namespace coterie {

/// A shard's report of what it has stored durably. A change of owners waits for these reports
/// before it enters its next stage.
struct ShardEvidence {
  ShardIndex shard;
  std::vector<wire::PartitionEvidence> partitions;
  /// Says how many writes a leaving node still holds as a fallback for other nodes. The node is
  /// already leaving in `epoch`, so it accepts no more such writes.
  struct Keeps {
    EpochNumber epoch;
    std::uint64_t hints = 0;

    bool operator==(const Keeps&) const = default;
  };
  /// How many hints with records this shard still holds. Empty unless this node is leaving the
  /// cluster.
  std::optional<Keeps> keeps;
};

/// A shard's report on its disk.
struct DiskReport {
  std::uint64_t syncs = 0;  ///< the number of syncs that have returned
  bool has_failed = false;
  bool is_full = false;
};

/// Identifies a shard's log and says how far it has been written and synced.
struct OwnLog {
  /// A random number that was chosen when the log was created; 0 if the log is not open.
  std::uint64_t log_id = 0;
  std::uint64_t synced = 0;  ///< the last log position that is synced
  std::uint64_t last = 0;    ///< the last log position that was written
};

}  // namespace coterie
