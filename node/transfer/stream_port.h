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
  /// Sends a request to the shard of `to` that holds the message's partition. Returns false if that
  /// is impossible now; then `done` is not called. Otherwise `done` is called once, later. The data
  /// in the reply is valid only during that call.
  virtual bool ask(NodeId to, const wire::StreamOpen& message, Duration patience,
                   Done<wire::StreamOpenReply> done) = 0;
  virtual bool ask(NodeId to, const wire::StreamBatch& message, Duration patience,
                   Done<wire::StreamBatchReply> done) = 0;

  struct Filling {
    /// True if the copy was empty when this process began to hold it. Then it does not have the
    /// records that an earlier run received.
    bool began_empty = false;
  };
  /// Returns the state of a copy that receives its records. Returns nullopt if no change gives this
  /// node the partition, or if the copy cannot take records now. In a resize, a node that already
  /// owns the partition also gets nullopt if its copy may lack data.
  [[nodiscard]] virtual std::optional<Filling> filling(PartitionId partition) const = 0;
  /// Call this before a copy takes records from another owner. It raises the copy's generation, and
  /// the generation of its last purge, to these values, unless they are higher already. Errors:
  /// not_owner, those of the store.
  [[nodiscard]] virtual Result<void> adopt_purges(PartitionId partition, Generation generation,
                                                  Generation purged) = 0;
  /// Merges another owner's record into the local copy. `generation` is the one that the other copy
  /// had when the record was read. Errors: those of RepairedCopies::keep().
  [[nodiscard]] virtual Result<void> keep(PartitionId partition, Generation generation,
                                          BytesView key, BytesView record) = 0;
  /// Call this when the copy has received everything that it needs. Errors: those of the store.
  [[nodiscard]] virtual Result<void> filled(PartitionId partition) = 0;

  /// Calls `then` once the store is synced to `position`, perhaps within this call.
  virtual void when_durable(LogPosition position, std::move_only_function<void()> then) = 0;
};

}  // namespace coterie::transfer
