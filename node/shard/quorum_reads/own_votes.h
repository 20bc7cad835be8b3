#pragma once

#include "base/wire/codec.h"
#include "node/shard/copies/local_replicas.h"

namespace coterie::quorum_reads {

/// Answers the questions of quorum reads from the copies of one shard. Used by that shard's thread.
class OwnVotes {
 public:
  OwnVotes(RunId run, const Store& store, LocalReplicas& replicas)
      : run_(run), store_(store), replicas_(replicas) {}

  /// The result does not count before the log is synced up to its position.
  [[nodiscard]] Result<CopyRead> read(const wire::ReplicaRead& question);

  struct Reply {
    Bytes frame;
    LogPosition rests_on;  ///< the frame must wait until the log is synced up to here
  };
  /// Unless `are_fetched`, the records that are not in memory get no vote.
  [[nodiscard]] Reply answer(const wire::Glance& message, const wire::Envelope& envelope,
                             bool are_fetched);

 private:
  RunId run_;
  const Store& store_;
  LocalReplicas& replicas_;
};

}  // namespace coterie::quorum_reads
