#pragma once

#include <cstddef>
#include <map>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "storage/store.h"

namespace coterie {

/// Remembers, in Space::meta, which copies must not vote on registers. Used by one thread.
///
/// A copy that was damaged or restored may have forgotten a promise, even after it has been
/// refilled. Its vote could then give a majority to an older ballot. The pause ends with the
/// partition's next configuration, because a ballot is valid in only one configuration.
class VotePauses {
 public:
  explicit VotePauses(Store& store) : store_(store) {}

  /// Call this when the shard begins to hold the copy. It reads what an earlier run has stored.
  void add(const replica::PartitionCopy& copy);
  /// Stores that the copy does not vote in its current configuration. Call this before logging any
  /// write that ends the copy's state `unsure`. Errors: those of the store.
  [[nodiscard]] Result<void> begin(const replica::PartitionCopy& copy);
  /// Returns `unsure` if the copy must not vote.
  [[nodiscard]] Result<void> check(const replica::PartitionCopy& copy) const;

 private:
  Store& store_;
  // For each copy, the last configuration in which it must not vote.
  std::map<PartitionId, ConfigurationNumber> through_;
};

}  // namespace coterie
