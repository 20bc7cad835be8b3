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

  /// Loads from the store whether an earlier run has barred this copy from voting on registers.
  /// Call this when the shard starts holding the copy.
  void add(const replica::PartitionCopy& copy);
  /// Records that the copy must not vote on registers until the partition's next configuration.
  /// Call this before logging any write that takes the copy out of the `unsure` state. Returns any
  /// error from the store.
  [[nodiscard]] Result<void> begin(const replica::PartitionCopy& copy);
  /// Returns the error `unsure` if the copy must not vote on registers.
  [[nodiscard]] Result<void> check(const replica::PartitionCopy& copy) const;

 private:
  Store& store_;
  // For each paused copy, the configuration in which its pause began. The copy may vote on
  // registers again once its configuration number is higher.
  std::map<PartitionId, ConfigurationNumber> through_;
};

}  // namespace coterie
