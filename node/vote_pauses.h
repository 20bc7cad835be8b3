#pragma once

#include <cstddef>
#include <map>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "storage/store.h"

namespace coterie {

/// Records in Space::meta which copies must not vote on registers. Used by one thread.
///
/// A copy that was damaged or restored may have forgotten a promise, and refilling does not bring
/// the promise back. The copy's vote could then give a majority to an older ballot. Voting resumes
/// in the partition's next configuration, because a ballot is valid in only one configuration.
class VotePauses {
 public:
  explicit VotePauses(Store& store) : store_(store) {}

  /// Loads the copy's voting pause, if an earlier run stored one. Call this when the shard starts
  /// holding the copy.
  void add(const replica::PartitionCopy& copy);
  /// Records that the copy must not vote in its current configuration. Call this before logging any
  /// write that takes the copy out of the `unsure` state. Errors: those of the store.
  [[nodiscard]] Result<void> begin(const replica::PartitionCopy& copy);
  /// Returns `unsure` if the copy must not vote.
  [[nodiscard]] Result<void> check(const replica::PartitionCopy& copy) const;

 private:
  Store& store_;
  // For each copy, the last configuration in which it must not vote.
  std::map<PartitionId, ConfigurationNumber> through_;
};

}  // namespace coterie
