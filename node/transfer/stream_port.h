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

/// Gives incoming streams access to the rest of a shard. Implemented in node/. Used by one thread.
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
  /// Returns the state of a filling copy. Returns nullopt if no change of owners assigns the
  /// partition to this node, or if the copy cannot accept records right now. During a resize, also
  /// returns nullopt if this node is already an owner but its copy may lack data.
  [[nodiscard]] virtual std::optional<Filling> filling(PartitionId partition) const = 0;
  /// Call this before a copy receives records from another owner. Raises the copy's generation to
  /// at least `generation`, and the generation of its last purge to at least `purged`. Errors:
  /// not_owner, or any error from the store.
  [[nodiscard]] virtual Result<void> adopt_purges(PartitionId partition, Generation generation,
                                                  Generation purged) = 0;
  /// Merges another owner's record into the local copy. `generation` is the source copy's
  /// generation when the record was read. Passes on errors from RepairedCopies::keep().
  [[nodiscard]] virtual Result<void> keep(PartitionId partition, Generation generation,
                                          BytesView key, BytesView record) = 0;
  /// Reports that the local copy of the partition has received all its records, so that an `unsure`
  /// copy counts as refilled. Errors: not_owner; unsure (in a resize, the copy of a remaining owner
  /// may still lack writes); any error from the store.
  [[nodiscard]] virtual Result<void> filled(PartitionId partition) = 0;

  /// Calls `then` once the store is synced up to `position`, possibly before this function returns.
  virtual void when_durable(LogPosition position, std::move_only_function<void()> then) = 0;
};

}  // namespace coterie::transfer
