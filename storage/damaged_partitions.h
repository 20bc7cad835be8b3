#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/shard_data.h"
#include "storage/store.h"

namespace coterie {

/// The partitions of a shard that have lost synced appends and were not yet repaired from other
/// owners. Keys in Space::meta record them (docs/storage-formats.md, The store's own meta keys).
class DamagedPartitions {
 public:
  /// Returns the key under which a partition is recorded as damaged. `run` is the number of the run
  /// that found the damage, so new damage gets a new key. Otherwise a replay of the log could
  /// repeat the erasure for earlier, repaired damage, and so hide the new damage.
  [[nodiscard]] static Bytes key(PartitionId partition, std::uint64_t run);

  /// Reads from the store which partitions are damaged. Errors: those of the table.
  [[nodiscard]] Result<void> load(const ShardData& data);
  /// Marks a partition as no longer damaged. Returns the writes that the caller must make, so that
  /// this is durable. Errors: those of the table.
  [[nodiscard]] Result<std::vector<Write>> clear(const ShardData& data, PartitionId partition);

  [[nodiscard]] std::vector<PartitionId> all() const { return {damaged_.begin(), damaged_.end()}; }

 private:
  std::set<PartitionId> damaged_;
};

}  // namespace coterie
