#pragma once

#include <functional>
#include <span>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"

namespace coterie::transfer {

/// Gives handoff access to the rest of a shard. Implemented in node/shard/upkeep. Used by one
/// thread.
class HandoffPort {
 public:
  virtual ~HandoffPort() = default;

  enum class Reach {
    ready,
    away,         ///< gossip does not report the node as alive
    unreachable,  ///< the node is alive, but nothing can be sent to it now
  };
  [[nodiscard]] virtual Reach reach(NodeId node) const = 0;

  /// This node's record for a key, as current() returns it. `scope` holds the copy's configuration
  /// and generation at the time of the read.
  ///
  /// current() has the same errors as any read of a copy. After the error `unsure`, do not send any
  /// of the copy's records, because the copy may lack data.
  struct Current {
    wire::ReplicaScope scope;
    Bytes record;  // the encoded record; empty if the key has none
  };
  [[nodiscard]] virtual Result<Current> current(PartitionId partition, BytesView key) = 0;
  /// Merges a record into this node's own copy.
  [[nodiscard]] virtual Result<void> keep(const wire::ReplicaWrite& message) = 0;

  /// send() sends a record to a node. If that is not possible now, it returns false and never calls
  /// `done`. Otherwise it calls `done` once, later. A successful result means that the node has
  /// stored the record durably.
  using Done = std::move_only_function<void(Result<void>)>;
  [[nodiscard]] virtual bool send(NodeId to, const wire::ReplicaWrite& message, Duration patience,
                                  Done done) = 0;

  /// Like send(), for owners in one other site. The record crosses the link once. `stored` is
  /// called once for each owner.
  using Stored = std::function<void(NodeId, const Result<void>&)>;
  [[nodiscard]] virtual bool relay(std::span<const NodeId> to, const wire::ReplicaWrite& message,
                                   Duration patience, const Stored& stored) = 0;

  /// Returns true while client requests are waiting, which makes handoff slow down.
  [[nodiscard]] virtual bool is_busy() const = 0;
};

}  // namespace coterie::transfer
