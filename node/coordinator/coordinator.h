#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages.h"
#include "node/coordinator/common/local_replica.h"
#include "node/coordinator/common/outbox.h"
#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/placement.h"
#include "node/coordinator/linearizable/applies.h"
#include "node/coordinator/reading_puts.h"
#include "node/coordinator/reads/gets.h"
#include "node/coordinator/reads/scans.h"
#include "node/coordinator/writes/puts.h"
#include "ring/bucket.h"
#include "storage/records/key.h"

namespace coterie::coordinator {

/// Serves one shard's client requests for the partitions that this node owns (docs/architecture.md,
/// A put and A get). It runs on the shard's event loop and does no I/O. The shard passes in each
/// event with the current time, and the coordinator calls the Outbox and the LocalReplica
/// synchronously. An event's arguments are valid only during the call, so the coordinator copies
/// any data that it needs later.
///
/// A put gets its dot here, is sent to all other owners in parallel, and is answered when W owners
/// hold it durably. If a put fails before it has a dot, the error says "not executed". If it fails
/// later, the error is `unknown_outcome`. A hint is stored for each owner that missed the write.
///
/// A get asks one owner for the record and R-1 others for its digest. If the digests differ, the
/// coordinator fetches the records and merges them. The owners that were asked are repaired before
/// the client gets its answer, and the other owners afterwards.
class Coordinator {
 public:
  /// All arguments that are passed by reference must outlive the coordinator.
  Coordinator(NodeId self, const RecordRoles& roles, LocalReplica& local, Outbox& outbox,
              const Options& options = {});

  /// A validated client request: its key is well formed and belongs to the partition.
  struct Request {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    /// If true, the cursor that a scan returns must not reveal keys of other buckets.
    bool hides_other_buckets = false;
    bool has_transactions = false;          ///< see EpochContents::has_transactions
    bool has_large_changes = false;         ///< see EpochContents::has_large_changes
    registers::RecordUses* uses = nullptr;  ///< hears which records an apply uses
  };

  /// These functions serve a put, a get and a scan. Each call leads to exactly one reply() or
  /// fail(), during the call or later. `key` is the key as it is stored. Errors besides those of
  /// the replicas: not_owner (this node is not among the owners), invalid_argument (a quorum above
  /// N), expired, unavailable, overloaded (too many operations), unknown_outcome (puts only).
  void put(const Request& request, BytesView key, const wire::Put& put, const Now& now);
  void get(const Request& request, BytesView key, const wire::Get& get, const Now& now);
  /// Serves a scan. `range` holds the stored keys that the scan covers (reads/scan_range.h).
  void scan(const Request& request, const KeyRange& range, const wire::Scan& scan, const Now& now);

  /// Returns the row of the function that a request names. See registers::describe_function().
  [[nodiscard]] const registers::Function& describe(const wire::Apply& apply) const {
    return registers::describe_function(apply.function, parts_.options.functions);
  }
  /// Runs a function on the records of one partition key in a linearizable bucket. `key` is the
  /// stored key with an empty sort key, and `function` comes from describe().
  void apply(const Request& request, BytesView key, const wire::Apply& apply,
             const registers::Function& function, const Now& now);
  /// Returns the call that apply() would run, for a follower read, which needs no coordinator.
  [[nodiscard]] Result<registers::Call> follower_call(const Request& request, BytesView key,
                                                      const wire::Apply& apply,
                                                      const registers::Function& function,
                                                      const Now& now);
  /// Asks `stored` for the records that apply() will read. See registers::rehearse().
  void rehearse(const Request& request, BytesView key, const wire::Apply& apply,
                const registers::StoredRecord& stored, const Now& now) const;
  /// Brings all owners of a register up to date with its newest contents.
  void repair(PartitionId partition, BytesView key, const Now& now) {
    applies_.repair(partition, key, now);
  }

  /// Handles the answer to Outbox::send_rpc().
  void on_rpc(std::uint64_t id, const registers::Rpc& rpc, const Result<BytesView>& answer,
              const Now& now) {
    applies_.on_rpc(id, rpc, answer, now);
  }

  /// Wakes the requests that wait for a change of this register. Call this when this node's copy of
  /// the register has changed. It is safe to call this from inside a LocalReplica function.
  void on_register_changed(BytesView key) { applies_.on_changed(key); }

  /// Returns true if this shard has created the dot for a put with this request id. Such a put must
  /// not be passed on to another owner, which does not know the id and would execute the put again.
  [[nodiscard]] bool remembers(RequestId id, const Now& now);

  /// Resumes the operation that `tag` identifies, which was waiting for this node's disk. Call this
  /// when data that LocalReplica reported as not yet durable has become durable.
  void on_local_durable(Tag tag, const Now& now);
  /// These functions handle replies from peers. `tag` is the request id in the reply's frame. A
  /// reply is ignored if the operation has ended, if it is a duplicate, or if it does not come from
  /// the node that was asked.
  void on_reply(Tag tag, NodeId from, const wire::ReplicaWriteReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::ReplicaReadReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::ReplicaScanReply& reply, const Now& now);
  void on_reply(Tag tag, NodeId from, const wire::RegisterPrepareReply& reply, const Now& now);
  void on_error(Tag tag, NodeId from, const Error& error, const Now& now);
  /// Handles a relay's news that an owner cannot be reached, and that the relay has a hint for it.
  void on_hinted(Tag tag, Replication::Hinted hinted, const Now& now) {
    puts_.replication().on_hinted(split(tag), hinted, now);
  }
  /// Treats the unanswered requests on a lost connection to `peer` as failed. `carried` says which
  /// partitions used that connection.
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  /// Stops counting on `peer` in the Paxos rounds that another owner has refused. Also resends
  /// the puts that `peer` may have had to relay.
  void on_peer_silent(NodeId peer, const Carried& carried, const Now& now) {
    puts_.replication().bypass(peer, carried);
    applies_.on_peer_silent(peer, carried, now);
  }

  /// Call this when the ring has changed. Requests that were refused because their configuration
  /// was outdated are retried under the new one. A put keeps its dot and resends its record,
  /// because acknowledgements under the old configuration no longer count.
  void on_ring(const Now& now);
  /// Call this when the wall clock may have jumped.
  void on_clock(const Now& now) { (void)is_clock_steady(now); }
  /// Returns true if the wall clock tells how long the clients of registers have been silent.
  [[nodiscard]] bool is_clock_steady(const Now& now) { return applies_.is_clock_steady(now); }
  /// Runs the requests that wait for a change again, so that those of a deleted bucket end at once.
  void on_bucket_deleted() { applies_.on_bucket_deleted(); }

  /// Returns when on_time() should next be called to handle timeouts, or nullopt if there is no
  /// need. The time may be up to a millisecond late.
  [[nodiscard]] std::optional<Instant> next_wakeup() const;
  void on_time(const Now& now);

  /// Tells the coordinator whether the shard is overloaded. Under overload, a read does not ask an
  /// additional owner until it is overdue.
  void set_under_pressure(bool is) { parts_.under_pressure = is; }
  [[nodiscard]] const Counters& counters() const { return parts_.counters; }
  [[nodiscard]] const OwnerTimes& owner_times() const { return parts_.owner_times; }
  /// Returns how long the request that is being answered has waited for the disk and for other
  /// nodes. Call this only within Outbox::reply() or Outbox::fail(). Returns null if the request
  /// was refused before it began.
  [[nodiscard]] const Waits* answered_waits() const { return parts_.answered_waits; }
  /// Returns the number of operations in memory, including those that have already answered the
  /// client but are still waiting for slow owners.
  [[nodiscard]] std::size_t operations() const;
  /// Returns the time of the oldest answered put that still waits for its first vote from another
  /// site, or Instant::max().
  [[nodiscard]] Instant oldest_unconfirmed() const {
    return puts_.replication().oldest_unconfirmed();
  }

 private:
  Parts parts_;
  Puts puts_;
  Gets gets_;
  ReadingPuts reading_puts_;
  Scans scans_;
  Applies applies_;
  std::vector<Tag> due_;  // the timers that on_time() handles; kept only to reuse the memory
};

}  // namespace coterie::coordinator
