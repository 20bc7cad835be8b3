#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages.h"
#include "node/coordinator/applies.h"
#include "node/coordinator/gets.h"
#include "node/coordinator/local_replica.h"
#include "node/coordinator/outbox.h"
#include "node/coordinator/parts.h"
#include "node/coordinator/placement.h"
#include "node/coordinator/puts.h"
#include "node/coordinator/scans.h"
#include "ring/bucket.h"
#include "storage/key.h"

namespace coterie::coordinator {

/// Serves the client requests of one shard for the partitions that this node owns
/// (docs/architecture.md, A put and A get). It does no I/O. The shard passes each event to it with
/// the time when it happened. Within the same call, the coordinator calls the Outbox and the
/// LocalReplica. It is used on the shard's loop. Arguments of events are valid only during the
/// call, so the coordinator copies the data that it needs later.
///
/// A put gets its dot here, is sent to all other owners at once, and is answered when W owners hold
/// it durably. If a put fails before it has a dot, the error says "not executed". If it fails
/// later, the error is `unknown_outcome`. Owners that did not take the write get a hint.
///
/// A get asks one owner for the record and R-1 others for its digest. If the digests differ, it
/// fetches the records and merges them. It repairs the owners that it has asked before it answers
/// the client, and the other owners after that.
class Coordinator {
 public:
  /// All arguments that are passed by reference must outlive the coordinator.
  Coordinator(NodeId self, LocalReplica& local, Outbox& outbox, const Options& options = {});

  /// A client's request, already checked: the key is well formed and lies in the partition.
  struct Request {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    /// If true, the cursor that a scan returns must not reveal keys of other buckets.
    bool hides_other_buckets = false;
  };

  /// These functions serve a put, a get and a scan. Each call leads to exactly one reply() or
  /// fail(), during the call or later. `key` is the key as it is stored. Errors besides those of
  /// the replicas: not_owner (this node is not among the owners), invalid_argument (a quorum above
  /// N), expired, unavailable, overloaded (too many operations), unknown_outcome (puts only).
  void put(const Request& request, BytesView key, const wire::Put& put, const Now& now);
  void get(const Request& request, BytesView key, const wire::Get& get, const Now& now);
  /// `range` holds the stored keys that the scan covers (scan_range.h).
  void scan(const Request& request, const KeyRange& range, const wire::Scan& scan, const Now& now);

  /// Runs a function on the records of one partition key in a linearizable bucket. `key` is the
  /// stored key with an empty sort key.
  void apply(const Request& request, BytesView key, const wire::Apply& apply, const Now& now);
  /// Brings all owners of a partition key in a linearizable bucket to its newest contents.
  void repair(PartitionId partition, BytesView key, const Now& now) {
    applies_.repair(partition, key, now);
  }

  /// Call this when this node's copy of a partition key in a linearizable bucket has changed. This
  /// function may be called within a call of LocalReplica.
  void on_register_changed(BytesView key) { applies_.on_changed(key); }

  /// Returns true if this shard has created the dot for a put with this request id. Such a put must
  /// not be passed on to another owner, which does not know the id and would execute the put again.
  [[nodiscard]] bool remembers(RequestId id, const Now& now);

  /// Call this when LocalReplica has answered with data that was not durable yet, and that data is
  /// durable now.
  void on_local_durable(Tag tag, const Now& now);
  /// These functions take the answers of peers. `tag` is the request id of their frame. An answer
  /// is ignored if the operation has ended, if the answer comes twice, or if it comes from another
  /// node than the one that was asked.
  void on_reply(Tag tag, NodeId from, const wire::ReplicaWriteReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::ReplicaReadReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::ReplicaScanReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::RegisterPrepareReply& reply, const Now& now);
  void on_error(Tag tag, NodeId from, const Error& error, const Now& now);
  /// Call this when the connection to `peer` has ended. Requests that were sent over it will not be
  /// answered.
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);

  /// Call this when the ring has changed. Requests that were refused for an outdated configuration
  /// continue under the new one. A put keeps its dot and sends its record again, because votes from
  /// the old configuration no longer count.
  void on_ring(const Now& now);

  /// Returns when on_time() should be called next, or nullopt if there is no need. The time may be
  /// up to a millisecond late.
  [[nodiscard]] std::optional<Instant> next_wakeup() const;
  void on_time(const Now& now);

  /// Says whether the shard is overloaded. While it is, reads ask no extra owners in place of slow
  /// ones.
  void set_under_pressure(bool is) { parts_.under_pressure = is; }
  [[nodiscard]] const Counters& counters() const { return parts_.counters; }
  [[nodiscard]] const OwnerTimes& owner_times() const { return parts_.owner_times; }
  /// Returns how long the request that is being answered has waited for the disk and for other
  /// nodes. Call this only within Outbox::reply() or Outbox::fail(). Returns null if the request
  /// was refused before it began.
  [[nodiscard]] const Waits* answered_waits() const { return parts_.answered_waits; }
  /// Returns the number of operations in memory. Some of them are answered already, but still wait
  /// for slow owners.
  [[nodiscard]] std::size_t operations() const;

 private:
  Parts parts_;
  Puts puts_;
  Gets gets_;
  Scans scans_;
  Applies applies_;
};

}  // namespace coterie::coordinator
