#pragma once

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages_changes.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Gives incoming streams access to the rest of a shard. Implemented in node/shard/upkeep. Used by
/// one thread.
class StreamPort {
 public:
  virtual ~StreamPort() = default;

  template <class Reply>
  using Done = std::move_only_function<void(Result<Reply>)>;

  /// Returns true if the node is alive and can be asked now.
  [[nodiscard]] virtual bool is_reachable(NodeId node) const = 0;
  /// Sends a request to the shard of node `to` that holds the message's partition. If it cannot be
  /// sent now, returns false and never calls `done`. Otherwise calls `done` exactly once,
  /// asynchronously. The reply's data is valid only during that callback.
  virtual bool ask(NodeId to, const wire::StreamOpen& message, Duration patience,
                   Done<wire::StreamOpenReply> done) = 0;
  virtual bool ask(NodeId to, const wire::StreamBatch& message, Duration patience,
                   Done<wire::StreamBatchReply> done) = 0;

  struct Filling {
    /// True if the copy was empty when this process opened it, so any records received before a
    /// restart are gone.
    bool began_empty = false;
  };
  /// Returns the state of the local copy if a stream may fill it now. Returns nullopt if this node
  /// is not gaining the partition, or is still erasing the copy's old records.
  ///
  /// In a resize, nodes that already own the partition receive streams too. For them, the result is
  /// nullopt while their own copy may lack data.
  [[nodiscard]] virtual std::optional<Filling> filling(PartitionId partition) const = 0;
  /// Returns true if the local copy has lost its data, and answers no reads.
  [[nodiscard]] virtual bool is_lost(PartitionId partition) const = 0;
  /// Tells the local copy about the purges that the stream's source has seen. Call this before
  /// storing the source's records. A new owner's copy raises its generation to at least
  /// `generation`, and that of its last purge to at least `purged`. Errors: not_owner, or any error
  /// from the store.
  [[nodiscard]] virtual Result<void> adopt_purges(PartitionId partition, Generation generation,
                                                  Generation purged) = 0;
  /// Merges another owner's record into the local copy. `generation` is the source copy's
  /// generation when the record was read. Passes on errors from RepairedCopies::keep().
  [[nodiscard]] virtual Result<void> keep(PartitionId partition, Generation generation,
                                          BytesView key, BytesView record) = 0;
  /// Call this when the local copy has received all its records. If the copy was unsure, it now
  /// counts as refilled. Errors: not_owner; any error from the store; unsure (this node owned the
  /// partition before a resize, and streams alone cannot refill its copy).
  [[nodiscard]] virtual Result<void> filled(PartitionId partition) = 0;

  /// Calls `then` once the store is synced up to `position`, possibly before this function returns.
  virtual void when_durable(LogPosition position, std::move_only_function<void()> then) = 0;
};

}  // namespace coterie::transfer
