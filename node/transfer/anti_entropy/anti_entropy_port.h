#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/policy.h"
#include "base/wire/messages.h"
#include "node/replica/horizons.h"
#include "node/replica/partition_copy.h"

namespace coterie::transfer {

/// Gives anti-entropy access to this shard's copies, to compare and repair them. Used on the
/// shard's thread.
class RepairedCopies {
 public:
  virtual ~RepairedCopies() = default;

  /// Returns this shard's copy of the partition, or null if there is none. The pointer is valid
  /// until the next epoch.
  [[nodiscard]] virtual const replica::PartitionCopy* copy(PartitionId partition) const = 0;
  /// Returns the scope for a request about this shard's copy of the partition.
  [[nodiscard]] wire::ReplicaScope scope_of(PartitionId partition) const {
    const auto* own = copy(partition);
    if (own == nullptr) return {.partition = partition};
    return {.partition = partition,
            .configuration = own->configuration(),
            .generation = own->generation()};
  }
  /// Returns true while a stream refills the copy. No comparison of it begins meanwhile.
  [[nodiscard]] virtual bool is_streamed(PartitionId /*partition*/) const { return false; }
  /// Returns null if the copies serve no sessions.
  [[nodiscard]] virtual replica::Horizons* horizons() { return nullptr; }
  /// Returns the time with which this shard stamps the floors of sessions, or 0 if it stamps none.
  [[nodiscard]] virtual std::uint64_t agreed_ms() const { return 0; }
  /// Returns the number of partitions of the ring.
  [[nodiscard]] virtual std::uint32_t partitions() const = 0;
  [[nodiscard]] virtual Resolver resolver_of(BytesView key) const = 0;
  /// Merges another owner's record into the local copy. `generation` is the one that the other copy
  /// had when the record was read. Errors: stale_configuration (the record was read before a
  /// purge), unsure (the local record is damaged and `replaces_damaged` is not set), those of the
  /// store.
  [[nodiscard]] virtual Result<void> keep(PartitionId partition, Generation generation,
                                          BytesView key, BytesView record,
                                          bool replaces_damaged) = 0;
  /// Removes a damaged local record that no owner can replace.
  [[nodiscard]] virtual Result<void> drop_damaged(PartitionId partition, BytesView key) = 0;
  /// Records on disk that a copy is complete again. Call this when a copy that may have lacked data
  /// has been repaired from the other owners.
  [[nodiscard]] virtual Result<void> refilled(PartitionId partition) = 0;
  /// Call this on learning that another owner has purged at generation `purged`. It detects whether
  /// the local copy has lost data.
  ///
  /// All owners reach a generation before any of them purges at it. So a copy with a lower
  /// generation has lost data and becomes unsure, unless it is new and still filling.
  virtual void heard_of_purge(PartitionId partition, Generation purged) = 0;
  /// Starts a new vote on a register, to bring all its owners up to date. Call this when an owner
  /// has refused the register's record because it has promised a higher ballot. Waiting would not
  /// be enough: the coordinator of that ballot may never finish its change.
  virtual void settle(PartitionId /*partition*/, BytesView /*key*/) {}
  /// Reports that a record has a bad checksum, so that the shard counts the damage and has the
  /// record repaired.
  virtual void note_damaged(PartitionId partition, BytesView key) = 0;
};

/// Sends requests to the other owners of this shard's copies. Used on the shard's thread.
class OtherOwners {
 public:
  virtual ~OtherOwners() = default;

  template <class Reply>
  using Done = std::move_only_function<void(Result<Reply>)>;

  /// Sends a request to the shard of `to` that holds the message's partition. Returns false if that
  /// is impossible now; then `done` is not called. Otherwise `done` is called once, later. The data
  /// in the reply is valid only during that call.
  virtual bool ask(NodeId to, const wire::TreeRoots& message, Done<wire::TreeRootsReply> done) = 0;
  virtual bool ask(NodeId to, const wire::TreeCells& message, Done<wire::TreeCellsReply> done) = 0;
  virtual bool ask(NodeId to, const wire::RangeDigests& message,
                   Done<wire::RangeDigestsReply> done) = 0;
  virtual bool ask(NodeId to, const wire::RangePieces& message,
                   Done<wire::RangePiecesReply> done) = 0;
  virtual bool ask(NodeId to, const wire::ReplicaRecords& message,
                   Done<wire::ReplicaRecordsReply> done) = 0;
  virtual bool ask(NodeId to, const wire::ReplicaWrite& message,
                   Done<wire::ReplicaWriteReply> done) = 0;

  /// Returns how many shards a node has, or nullopt if this node has never heard of it.
  [[nodiscard]] virtual std::optional<std::uint16_t> shards_of(NodeId node) const = 0;
  /// Returns the total size of all requests that ask() has sent and of their replies.
  [[nodiscard]] virtual std::uint64_t bytes() const = 0;
};

}  // namespace coterie::transfer
