#pragma once

#include <cstddef>
#include <map>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "storage/store.h"

namespace coterie {

/// Keeps damaged or restored copies from voting on changes of registers, and records this in
/// Space::meta. Used by one thread.
///
/// When a copy votes, it promises to refuse older ballots. A damaged or restored copy may have
/// forgotten that promise, and refilling does not bring it back. The copy could then help an older
/// ballot to win. It may vote again in the partition's next configuration, where all earlier
/// ballots are invalid. The control loop asks for that configuration (FenceRequests).
///
/// The copy may also have forgotten a vote that a coordinator still counts. So it first catches up
/// with the other owners in that configuration (PartitionCopy::must_catch_up()).
class VotePauses {
 public:
  explicit VotePauses(Store& store) : store_(store) {}

  /// Loads the copy's voting pause from the store, if it has one. Call this when the shard starts
  /// holding the copy.
  void add(replica::PartitionCopy& copy);
  /// Records that the copy must not vote on registers until the partition's next configuration.
  /// Call this before logging any write that takes the copy out of the `unsure` state. Returns any
  /// error from the store.
  [[nodiscard]] Result<void> begin(replica::PartitionCopy& copy);
  /// Returns the error `unsure` if the copy must not vote on registers.
  [[nodiscard]] Result<void> check(const replica::PartitionCopy& copy) const;
  /// Records that a single register of the copy does not vote until the next configuration, because
  /// it was damaged. The register enforces that itself, so the other registers go on voting.
  [[nodiscard]] Result<void> note_register(replica::PartitionCopy& copy);
  /// Records that the copy has all registers that were chosen in earlier configurations. Returns
  /// any error from the store.
  [[nodiscard]] Result<void> note_caught_up(replica::PartitionCopy& copy);
  /// Returns true if the copy, or one of its registers, waits for the next configuration.
  [[nodiscard]] bool needs_fence(const replica::PartitionCopy& copy) const;

 private:
  struct Pauses {
    char key_prefix;
    // For each paused copy, the last configuration in which the pause holds.
    std::map<PartitionId, ConfigurationNumber> through = {};

    [[nodiscard]] bool contain(const replica::PartitionCopy& copy) const;
  };
  [[nodiscard]] Result<void> keep(Pauses& pauses, replica::PartitionCopy& copy);
  [[nodiscard]] Result<void> keep_loss(replica::PartitionCopy& copy, ConfigurationNumber in);

  Store& store_;
  Pauses of_copies_{.key_prefix = 'v'};
  Pauses of_registers_{.key_prefix = 'w'};
};

}  // namespace coterie
