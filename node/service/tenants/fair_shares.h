#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "base/env/alarm.h"
#include "base/env/turns.h"
#include "base/error.h"
#include "node/service/tenants/held_back.h"
#include "node/service/tenants/share_ledger.h"
#include "node/service/tenants/share_queue.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::tenants {

/// Shares the time of a busy shard among the buckets that use it, its *tenants*.
///
/// This class performs what ShareLedger, ShareQueue and WriteShares decide. It times each event of
/// the loop, charges it to a tenant, and begins the waiting requests of heavy tenants. So the
/// requests of light tenants find the loop free. A shard with one tenant measures nothing.
/// Used by one thread.
class FairShares {
 public:
  using Whose = ShareQueue::Whose;
  struct Request {
    BucketId bucket;
    Whose whose = Whose::client;
    std::size_t bytes = 0;
    Instant deadline = Instant::max();
    /// The end of a write's window. The write then leaves the queue, so that its sender can repeat
    /// it with a longer window.
    Instant window_end = Instant::max();
  };

  /// `clock` must not stand still during an event. `shard_bytes` is the shard's limit for the total
  /// size of its requests.
  FairShares(const Clock& clock, Timers& timers, const Turns& turns, std::size_t shard_bytes);

  void set_epoch(const Epoch& epoch);

  /// Names the bucket that pays for the time of the current event.
  void work_for(BucketId bucket) {
    noted_ = bucket;
    if (bucket != last_noted_) meet(bucket);
  }
  /// Like work_for(), for an event that begins a request.
  void begin_request(BucketId bucket) {
    work_for(bucket);
    ++begun_;
  }
  /// Call this after each event, to charge its time.
  void end_event() {
    if (is_shared()) charge();
  }

  /// Returns true while several tenants use the shard.
  [[nodiscard]] bool is_shared() const { return ledger_.is_shared(); }
  /// Returns true if any tenant is heavy. Otherwise no request waits.
  [[nodiscard]] bool is_pacing() const { return ledger_.is_pacing(); }
  /// Returns true if other tenants are heavy, and this bucket is not.
  [[nodiscard]] bool is_light(BucketId bucket) const {
    return is_pacing() && !ledger_.is_heavy(tenant_of(bucket));
  }
  /// Returns false if the request may begin now. Otherwise, give the request to wait().
  [[nodiscard]] bool must_wait(BucketId bucket) { return is_pacing() && is_ahead(bucket); }
  /// Calls `begin` in a later event, when the share allows it or the deadline has passed. Errors:
  /// overloaded, if too many requests of the bucket wait, or if this one would miss its deadline.
  [[nodiscard]] Result<void> wait(const Request& request, std::move_only_function<void()> begin);

  /// Counts a client's write, and returns the backlog by which to judge it. If the store refuses
  /// the writes of clients, a bucket that writes little gets Backlog::slowed, and so passes.
  [[nodiscard]] Backlog backlog_for(BucketId bucket, std::size_t bytes, Backlog backlog) {
    return backlog == Backlog::none ? backlog : weigh_write(bucket, bytes, backlog);
  }

  /// Counts a record that another node has sent, for backlog_for().
  void note_replica_write(BucketId bucket, std::size_t bytes, Backlog backlog) {
    if (backlog != Backlog::none) (void)writes_.add(tenant_of(bucket), bytes, clock_.now());
  }

  [[nodiscard]] bool has_waiting() const;
  /// Adds this shard's counts to `all`.
  void report(std::map<BucketId, HeldBack>& all) const;

 private:
  struct Counts {
    std::uint64_t delayed = 0;
    std::uint64_t refused = 0;
    Instant held_until = Instant::min();
  };

  [[nodiscard]] BucketId tenant_of(BucketId bucket) const;
  [[nodiscard]] ShareLedger::Now read_clocks() const;
  void meet(BucketId bucket);
  void charge();
  [[nodiscard]] bool is_ahead(BucketId bucket);
  [[nodiscard]] Backlog weigh_write(BucketId bucket, std::size_t bytes, Backlog backlog);
  void release();
  [[nodiscard]] bool release_one(BucketId tenant, ShareQueue& queue);

  const Clock& clock_;
  const Turns& turns_;
  std::size_t waiting_bytes_most_;
  BucketId noted_;           // the bucket that the current event has named, or 0
  BucketId last_noted_;      // the last bucket that any event has named
  std::uint64_t begun_ = 0;  // the requests that have begun since the last charge
  Duration charged_{};       // the loop's busy time at the last charge
  ShareLedger ledger_;
  WriteShares writes_;
  std::map<BucketId, BucketId> other_tenant_;  // for buckets that are not their own tenant
  std::map<BucketId, ShareQueue> queues_;
  std::map<BucketId, Counts> counts_;
  Alarm alarm_;
};

}  // namespace coterie::tenants
