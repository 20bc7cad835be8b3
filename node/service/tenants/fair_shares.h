#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "base/env/turns.h"
#include "base/error.h"
#include "node/common/alarm.h"
#include "node/service/tenants/held_back.h"
#include "ring/epoch.h"

namespace coterie::tenants {

/// Shares the time of a busy shard among the buckets that use it, its *tenants*.
///
/// Each event of the loop is charged to the bucket that it has worked for. A tenant that takes much
/// of the time is *heavy*. Its requests begin only at the pace of its share, and in short slices,
/// so the requests of light tenants find the loop free. A shard with one tenant measures nothing.
/// Used by one thread.
class FairShares {
 public:
  enum class Whose : std::uint8_t { client, peer };
  struct Request {
    BucketId bucket;
    Whose whose = Whose::client;
    std::size_t bytes = 0;
    Instant deadline = Instant::max();
    /// A write leaves the queue after this time, too. Its sender repeats it with a longer window.
    Instant window_end = Instant::max();
  };

  /// `clock` must run during an event. `shard_bytes` is the size of all requests that the shard
  /// admits.
  FairShares(const Clock& clock, Timers& timers, const Turns& turns, std::size_t shard_bytes);

  void set_epoch(const Epoch& epoch);

  /// Says that the current event works for this bucket.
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
    if (is_shared_) charge();
  }

  /// Returns false while the shard has one tenant, so that nothing is measured.
  [[nodiscard]] bool is_shared() const { return is_shared_; }
  /// Returns true if any tenant is heavy. Otherwise no request waits.
  [[nodiscard]] bool is_pacing() const { return is_pacing_; }
  /// Returns true if other tenants are heavy, and this one is not.
  [[nodiscard]] bool is_light(BucketId bucket) { return is_pacing_ && heavy(bucket) == nullptr; }
  /// Returns false if the request may begin now. Otherwise, give it to wait().
  [[nodiscard]] bool must_wait(BucketId bucket) { return is_pacing_ && is_ahead(bucket); }
  /// Calls `begin` in a later event, soon after the deadline at the latest. Errors: overloaded, if
  /// too many requests of the bucket wait, or if this one would miss its deadline.
  [[nodiscard]] Result<void> wait(const Request& request, std::move_only_function<void()> begin);

  [[nodiscard]] bool has_waiting() const;
  /// Adds this shard's counts to `all`.
  void report(std::map<BucketId, HeldBack>& all) const;

 private:
  struct Waiting {
    Instant since;
    Instant deadline;
    std::size_t bytes = 0;
    std::move_only_function<void()> begin;
  };
  struct Account {
    Instant paid_until;  // at this time, the tenant's share has paid for the work
    Duration turn{};     // identifies the turn that `in_turn` counts
    Duration in_turn{};
  };
  struct Tenant {
    Instant seen;
    bool is_heavy = false;
    bool is_alone = false;    // no other tenant has been here for a while
    bool has_waited = false;  // in this period
    Duration used{};          // in this period
    // These sums are halved in each period. Their ratio is the cost of a request.
    Duration recent_time{};
    double recent_requests = 0;
    // Most of a request's work comes after its start, so measured work alone would admit too many.
    Account measured;
    Account expected;
    std::array<std::deque<Waiting>, 2> waiting;  // indexed by Whose
    std::array<std::size_t, 2> waiting_bytes = {};
    Instant client_began;  // the last time that a request of a client has left the queue
    unsigned peers_in_a_row = 0;

    [[nodiscard]] std::size_t queued() const { return waiting[0].size() + waiting[1].size(); }
    [[nodiscard]] Duration cost() const;
  };
  struct Counts {
    std::uint64_t delayed = 0;
    std::uint64_t refused = 0;
    Instant held_until = Instant::min();
  };

  [[nodiscard]] BucketId tenant_of(BucketId bucket) const;
  [[nodiscard]] Tenant* heavy(BucketId bucket);
  void meet(BucketId bucket);
  void charge();
  void review(Instant now, Duration busy);
  [[nodiscard]] bool is_alone(BucketId id, const Tenant& tenant, Instant now) const;
  [[nodiscard]] Duration paced(Duration work) const;
  void add_work(const Tenant& tenant, Account& account, Duration work, Instant began,
                Duration turn) const;
  void expect_request(Tenant& tenant, Instant now) const;
  [[nodiscard]] Instant next_start(const Tenant& tenant) const;
  [[nodiscard]] bool has_slice(const Tenant& tenant) const;
  [[nodiscard]] bool is_ahead(BucketId bucket);
  void release();
  static Waiting take_first(Tenant& tenant, std::size_t whose);
  void begin_next(BucketId bucket, Tenant& tenant, Instant now);

  const Clock& clock_;
  const Turns& turns_;
  std::size_t waiting_bytes_most_;
  BucketId noted_;       // by the current event; zero if it has named no bucket
  BucketId last_noted_;  // by any event
  std::uint64_t begun_ = 0;
  bool is_shared_ = false;
  bool is_pacing_ = false;
  std::map<BucketId, Tenant> tenants_;
  double level_ = 1;    // the part of the time that a heavy tenant gets
  Duration charged_{};  // the loop's busy time at the last charge
  Instant period_began_;
  Duration busy_before_period_{};
  BucketId system_;
  BucketId file_index_;
  BucketId file_blocks_;
  std::map<BucketId, Counts> counts_;
  Alarm alarm_;
};

}  // namespace coterie::tenants
