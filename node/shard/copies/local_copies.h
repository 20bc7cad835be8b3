#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/hlc.h"
#include "base/limits.h"
#include "base/wire/backup.h"
#include "node/coordinator/common/local_replica.h"
#include "node/replica/minted_keys.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/held_copies.h"
#include "storage/store.h"

namespace coterie {

/// Reads and writes the records of the copies that one shard holds, on behalf of local and remote
/// coordinators. The rules for merging records are in node/replica. HeldCopies decides which copies
/// exist and which requests they may answer. Used by one thread.
class LocalCopies final : public coordinator::LocalReplica {
 public:
  struct Counters {
    std::uint64_t minted = 0;
    // The number of writes that left a key with at least limits::siblings_warn siblings.
    std::uint64_t many_siblings = 0;
    std::uint64_t merged = 0;
    std::uint64_t merges_unchanged = 0;
    std::uint64_t reads = 0;
    std::uint64_t refused_records = 0;  // the number of invalid records received from peers
  };

  LocalCopies(HeldCopies& held, Store& store, DurableGate& gate)
      : held_(held), store_(store), gate_(gate) {}

  [[nodiscard]] const Counters& counters() const { return counters_; }

  // The following functions are called by this node's own coordinator.
  [[nodiscard]] Result<coordinator::LocalMinted> mint(const wire::ReplicaScope& scope,
                                                      const coordinator::LocalPut& put,
                                                      coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalMerged> merge(const wire::ReplicaScope& scope,
                                                       BytesView key, BytesView record,
                                                       Resolver resolver,
                                                       coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalRead> read(const wire::ReplicaScope& scope, BytesView key,
                                                    std::optional<Durability> durability,
                                                    coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalScan> scan(const wire::ReplicaScan& message,
                                                    coordinator::Tag tag) override;
  [[nodiscard]] Result<coordinator::LocalRead> read_left(PartitionId partition,
                                                         BytesView key) override {
    return held_.read_left(partition, key);
  }
  void heard_of_purge(PartitionId partition, Generation purged) override {
    held_.heard_of_purge(partition, purged);
  }

  // The following functions handle requests from coordinators on other nodes.
  [[nodiscard]] Result<RestsOn> write(const wire::ReplicaWrite& message);
  [[nodiscard]] Result<CopyRead> read(const wire::ReplicaRead& message);
  [[nodiscard]] Result<CopyPage> scan(const wire::ReplicaScan& message);
  /// Describes the records that a cold store must fetch before scan().
  [[nodiscard]] std::vector<Wanted> wanted_by(const wire::ReplicaScan& message);
  /// A key's stored record and its Merkle tree leaf. This is for diagnostics only, and does not
  /// count towards any quorum.
  struct Inspected {
    Bytes record;
    std::uint64_t digest = 0;
    TreeCell leaf;
    TreeCell root;
    Generation generation;
  };
  [[nodiscard]] Result<Inspected> inspect(const wire::ReplicaInspect& message) const;

  // The following functions repair this shard's copy of a partition.

  /// Merges a record of another owner into the local record. `generation` is the generation under
  /// which that owner read it. A copy that is unsure accepts the record, too. For
  /// `replaces_damaged`, see replica::MergeOptions.
  /// Errors:
  /// - not_owner, and those of the store
  /// - unsure: the local record is damaged
  /// - stale_configuration: the record was read before a purge, or the local record is damaged and
  ///   this copy has a higher generation than `generation`
  [[nodiscard]] Result<void> keep(PartitionId partition, Generation generation, BytesView key,
                                  BytesView record, bool replaces_damaged);
  /// Like keep(), for the sorted records of a stream. See Write::is_streamed.
  [[nodiscard]] Result<void> keep_streamed(PartitionId partition, Generation generation,
                                           BytesView key, BytesView record);
  /// Stores a record of a backup in a staging bucket. Fails with `unsure` if the copy is not
  /// complete. It also passes on the errors of replica::mint() and keep().
  [[nodiscard]] Result<void> restore(PartitionId partition, const Bucket& bucket, BytesView key,
                                     const wire::SiblingViews& siblings);
  /// Removes a damaged local record that no owner can replace. Errors: not_owner, those of the
  /// store.
  [[nodiscard]] Result<void> drop_damaged(PartitionId partition, BytesView key);
  /// Forgets the last dot that was minted for `key`. Call this after purging the key's record.
  /// Otherwise the next mint() would expect to find that dot in the record.
  void forget_minted(BytesView key) { minted_keys_.forget(key); }

 private:
  enum class Taking : std::uint8_t { plain, replaces_damaged, streamed };

  /// Merges a record into the copy. `generation` is the purge generation at the time the record was
  /// read.
  Result<LogPosition> take(replica::PartitionCopy& copy, Generation generation, BytesView key,
                           BytesView record, Resolver resolver, Taking taking);
  Result<void> keep(PartitionId partition, Generation generation, BytesView key, BytesView record,
                    Taking taking);
  /// Returns the Write::old_weight. `weighed` is set if mint() or merge() has weighed `stored`.
  [[nodiscard]] std::optional<Weight> old_weight_of(BytesView key, const Store::Stored& stored,
                                                    const std::optional<Weight>& weighed) const;
  Result<void> take_seen(replica::PartitionCopy& copy, const coordinator::LocalPut& put);
  Result<CopyPage> page(replica::PartitionCopy& copy, const wire::ReplicaScan& message,
                        const Bucket* bucket);

  HeldCopies& held_;
  Store& store_;
  DurableGate& gate_;
  HybridClock hybrid_clock_;
  replica::MintedKeys minted_keys_{limits::minted_keys};
  Bytes minted_;  // the record that the last mint() returned
  Counters counters_;
};

}  // namespace coterie
