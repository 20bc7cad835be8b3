#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie {

/// Decides which copies are in doubt. After a power loss, a copy may lack writes that it had
/// acknowledged in buckets with `interval` durability. The doubt ends when the copy has been
/// compared with the other owners' copies. The end of the doubt is stored, so that a restart does
/// not bring the doubt back. Used by one thread.
class CopyDoubt {
 public:
  /// `power_loss` is the id of the last power loss that may have destroyed writes, or 0 if there
  /// was none (node/run_note.h).
  CopyDoubt(Store& store, std::uint64_t power_loss) : store_(store), power_loss_(power_loss) {}

  /// Returns true if copies can be in doubt. That needs a loss of power, several owners for each
  /// partition, and a bucket with `interval` durability.
  [[nodiscard]] bool exists(const Epoch& epoch) const;
  [[nodiscard]] bool has_ended(PartitionId partition) const;
  /// Stores that the copy is no longer in doubt. Errors: those of the store.
  [[nodiscard]] Result<void> end(replica::PartitionCopy& copy);

 private:
  Store& store_;
  std::uint64_t power_loss_;
};

}  // namespace coterie
