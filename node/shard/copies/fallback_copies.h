#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/hlc.h"
#include "base/random.h"
#include "node/coordinator/common/local_replica.h"
#include "node/replica/partition_copy.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/durable_gate.h"
#include "node/transfer/hinted_handoff/record_hints.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie {

/// Lets this node act as a fallback for partitions that it does not own. In a sloppy bucket, it
/// stores the writes for unreachable owners as hints, and answers reads from those hints.
/// (LocalCopies serves the partitions that this node owns.) Used by one thread.
///
/// If no owner is reachable, a fallback also mints dots, with one actor per partition. To mint a
/// dot for a key, an actor must know all its earlier dots for that key. A fallback has those dots
/// only in its hints, which it erases after delivery. So it switches to a new actor whenever it
/// erases one of the partition's hints.
///
/// A hint must not bring purged data back, so all members take part in a purge, not only the
/// owners. A member that has no hints for the partition durably raises its generation. From then
/// on, it refuses records that were read at a lower generation.
class FallbackCopies final : public coordinator::LocalReplica {
 public:
  struct Counters {
    std::uint64_t minted = 0;
    std::uint64_t kept = 0;
    std::uint64_t reads = 0;
  };

  FallbackCopies(Store& store, DurableGate& gate, transfer::RecordHints& hints, Random random);

  void set_epoch(std::shared_ptr<const Epoch> epoch, NodeId self);
  void stop_serving(std::string why) { stopped_ = std::move(why); }
  [[nodiscard]] const Counters& counters() const { return counters_; }

  // The following functions are called by this node's own coordinator. They may return `hints_full`
  // in addition to the errors that LocalReplica lists.
  [[nodiscard]] Result<coordinator::LocalMinted> mint(const wire::ReplicaScope& scope,
                                                      const coordinator::LocalPut& put,
                                                      coordinator::Tag tag) override;
  /// Always returns an error, because fallbacks are not repaired.
  [[nodiscard]] Result<coordinator::LocalMerged> merge(const wire::ReplicaScope& scope,
                                                       BytesView key, BytesView record,
                                                       Resolver resolver,
                                                       coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalRead> read(const wire::ReplicaScope& scope, BytesView key,
                                                    std::optional<Durability> durability,
                                                    coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalScan> scan(const wire::ReplicaScan& message,
                                                    coordinator::Tag tag) override;
  void heard_of_purge(PartitionId partition, Generation purged) override;

  // The following functions handle requests from coordinators on other nodes. Errors:
  // - those of replica::check_scope() and of the store
  // - refused: the bucket is strict
  // - hints_full
  // - unsure: the hints of an earlier run have not been counted yet
  [[nodiscard]] Result<RestsOn> write(const wire::ReplicaWrite& message, NodeId from, WallTime now);
  [[nodiscard]] Result<CopyRead> read(const wire::ReplicaRead& message);
  [[nodiscard]] Result<CopyPage> scan(const wire::ReplicaScan& message);
  /// Raises this node's generation for the partition that is being purged. Errors: those listed at
  /// write(), or `unavailable` if this node still has hints for the partition.
  [[nodiscard]] Result<RestsOn> purge_raise(const wire::PurgeRaise& message);
  /// Returns `unavailable` unless all hints with records of this partition are delivered.
  [[nodiscard]] Result<void> check_delivered(PartitionId partition) const;

 private:
  [[nodiscard]] Result<replica::PartitionCopy*> find(const wire::ReplicaScope& scope,
                                                     replica::Use use);
  /// Returns `unavailable` if this node is leaving the cluster. A leaving node must not act as a
  /// fallback, because the writes that it stores would be lost when it leaves.
  [[nodiscard]] Result<void> check_staying() const;
  /// Returns true if the store has lost data, and remembers that beyond the repair of its copies.
  [[nodiscard]] bool note_loss();
  /// Returns true if the partition may have had a purge that this node does not know: before the
  /// node joined or lost data, or before there was a sloppy bucket.
  [[nodiscard]] bool may_lag(PartitionId partition) const;
  void redraw(PartitionId partition);

  Store& store_;
  DurableGate& gate_;
  transfer::RecordHints& hints_;
  Random random_;
  HybridClock hybrid_clock_;
  std::shared_ptr<const Epoch> epoch_;
  NodeId self_;
  /// The partitions for which this node has acted as a fallback.
  std::map<PartitionId, replica::PartitionCopy> copies_;
  /// The epoch in which a purge of each partition last asked this node.
  std::map<PartitionId, EpochNumber> asked_in_;
  bool knows_all_purges_ = false;  // in the first epoch, every purge asks every member
  std::optional<std::string> stopped_;
  // The record of the last write that was minted here. The result of mint() points into this
  // buffer.
  Bytes minted_;
  Counters counters_;
};

}  // namespace coterie
