#pragma once

#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages_registers.h"
#include "node/coordinator/common/local_replica.h"
#include "node/coordinator/common/placement.h"
#include "node/registers/transactions/rpcs.h"
#include "ring/flush/state.h"
#include "ring/transition/resize.h"

namespace coterie::coordinator {

/// Identifies the client request that an answer belongs to. The shard assigns the handle.
using ClientHandle = Id<struct ClientTag, std::uint64_t>;

struct Target {
  NodeId node;
  /// The request id of the frame that is sent to `node`.
  Tag tag;
};

/// Sends messages and stores hints for the coordinator, which does no I/O itself. Arguments are
/// valid only during a call, so an implementation must encode and queue each message before
/// returning. These methods must not call back into the coordinator.
class Outbox {
 public:
  virtual ~Outbox() = default;

  /// Sends one message to several nodes, encoding it only once. Bit i of the result is set if the
  /// message could not be queued for targets[i]: the queue is full, or no connection is open or
  /// being opened. For every other target, the coordinator later gets a reply, an error, or
  /// on_peer_lost() when the connection closes.
  [[nodiscard]] virtual std::uint32_t send(std::span<const Target> targets,
                                           const wire::ReplicaWrite& message, Instant deadline) = 0;
  [[nodiscard]] virtual std::uint32_t send(std::span<const Target> targets,
                                           const wire::ReplicaRead& message, Instant deadline) = 0;
  [[nodiscard]] virtual std::uint32_t send(std::span<const Target> targets,
                                           const wire::ReplicaScan& message, Instant deadline) = 0;
  [[nodiscard]] virtual std::uint32_t send(std::span<const Target> targets,
                                           const wire::RegisterPrepare& message,
                                           Instant deadline) = 0;

  /// Like send(), for one node. Returns true if the message was queued.
  [[nodiscard]] bool send_to(const Target& target, const auto& message, Instant deadline) {
    return send({&target, 1}, message, deadline) == 0;
  }

  /// Like send(), but the owners in each other site get the write through one of them. `may_wait`
  /// says that the client does not need their answers. The coordinator may also get on_hinted(). If
  /// the relay fails, the other owners in its site never answer.
  [[nodiscard]] virtual std::uint32_t send_by_site(std::span<const Target> targets,
                                                   const wire::ReplicaWrite& message,
                                                   Instant deadline, bool /*may_wait*/) {
    return send(targets, message, deadline);
  }

  /// Like send(), for the change of a register. It counts as at risk until an owner in another
  /// site has accepted it.
  [[nodiscard]] virtual std::uint32_t send_change(std::span<const Target> targets,
                                                  const wire::ReplicaWrite& message,
                                                  Instant deadline) {
    return send(targets, message, deadline);
  }

  /// Makes a transaction's call on another register of `bucket`, with retries. The result goes to
  /// Coordinator::on_rpc() in a later event, together with `id`.
  virtual void send_rpc(std::uint64_t id, BucketId bucket, registers::Rpc rpc) = 0;

  /// These functions send a client its answer or error. Each client request gets exactly one call
  /// of reply() or fail().
  virtual void reply(ClientHandle client, const wire::PutReply& reply) = 0;
  virtual void reply(ClientHandle client, const wire::GetReply& reply) = 0;
  virtual void reply(ClientHandle client, const wire::ScanReply& reply) = 0;
  virtual void reply(ClientHandle client, const wire::ApplyReply& reply) = 0;
  virtual void fail(ClientHandle client, const Error& error) = 0;

  /// Asks the shard to fetch `epoch` and then call Coordinator::on_ring(). The coordinator calls
  /// this when node `from` has refused a request because that epoch has a later configuration.
  virtual void seek_epoch(NodeId from, EpochNumber epoch) = 0;
  /// Returns the partition's current owners and configuration, for a request that continues after a
  /// change of owners. The result is valid until the next call.
  [[nodiscard]] virtual Placement placement(PartitionId partition, bool is_sloppy, bool is_put) = 0;
  /// Returns true if this node is the preferred coordinator of the partition's registers.
  [[nodiscard]] virtual bool is_first_choice(PartitionId partition) = 0;
  /// If another owner is the preferred coordinator, passes a call on to it, and returns true. The
  /// coordinator must then forget the call without an answer.
  [[nodiscard]] virtual bool pass_on(ClientHandle /*client*/, PartitionId /*partition*/,
                                     const wire::Apply& /*apply*/, Instant /*deadline*/) {
    return false;
  }
  /// Returns the bucket's R and W as this node knows them now. Both are 1 for an unknown bucket.
  [[nodiscard]] virtual transition::Quorums quorums(BucketId bucket) const = 0;
  /// Returns what this node knows now about the flushes of a bucket.
  [[nodiscard]] virtual FlushState flush_state(BucketId /*bucket*/) const { return {}; }

  /// Stores a hint: `target` may lack the current record of this key. The record is sent once the
  /// target can be reached. `written` is the time of the write.
  virtual void leave_hint(PartitionId partition, BytesView key, NodeId target, Instant written) = 0;
};

}  // namespace coterie::coordinator
