#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/engine/shard_data.h"
#include "storage/store.h"

namespace coterie {

/// The partitions of a shard that have lost records and have not yet been repaired from
/// other owners. Each is recorded under a key in Space::meta (docs/reference/storage-formats.md,
/// The store's own meta keys).
class DamagedPartitions {
 public:
  /// Returns the meta key that marks a partition as damaged. The key includes the number of the run
  /// that found the damage, so new damage gets a new key. A repair erases the key. If keys were
  /// reused, a log replay could repeat that erase and hide the new damage.
  [[nodiscard]] static Bytes key(PartitionId partition, std::uint64_t run);

  /// Loads the set of damaged partitions from the store. Passes on any error from the table.
  [[nodiscard]] Result<void> load(const ShardData& data);
  /// Marks a partition as no longer damaged. Returns the writes that the caller must apply to make
  /// this durable. Passes on any error from the table.
  [[nodiscard]] Result<std::vector<Write>> clear(const ShardData& data, PartitionId partition);

  [[nodiscard]] std::vector<PartitionId> all() const { return {damaged_.begin(), damaged_.end()}; }

 private:
  std::set<PartitionId> damaged_;
};

}  // namespace coterie
