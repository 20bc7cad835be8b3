#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie {

/// Tracks which copies are "in doubt": a power loss may have destroyed writes that they had
/// acknowledged in buckets with `interval` durability. A copy is in doubt until it has been
/// compared with the other owners' copies. This class then stores a note, so that the comparison is
/// not needed again after a restart. Used by one thread.
class CopyDoubt {
 public:
  /// `power_loss` is the id of the last power loss that may have destroyed writes, or 0 if there
  /// was none (node/shard/shutdown_marker.h).
  CopyDoubt(Store& store, std::uint64_t power_loss) : store_(store), power_loss_(power_loss) {}

  /// Returns true if any copy can be in doubt. That is the case if there was a power loss,
  /// partitions have more than one owner (or a resize is under way), and some bucket uses
  /// `interval` durability.
  [[nodiscard]] bool exists(const Epoch& epoch) const;
  [[nodiscard]] bool has_ended(PartitionId partition) const;
  /// Ends the doubt about `copy`, and notes this in the store. Call this once the copy has been
  /// compared with the other owners' copies after the power loss. Errors from the store are passed
  /// on.
  [[nodiscard]] Result<void> end(replica::PartitionCopy& copy);

 private:
  Store& store_;
  std::uint64_t power_loss_;
};

}  // namespace coterie
