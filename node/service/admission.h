#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/error.h"
#include "base/instant.h"
#include "base/limits.h"
#include "base/wire/messages.h"
#include "base/wire/write_window.h"
#include "node/common/clamped_clock.h"
#include "node/common/connection_load.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/service/evictions.h"
#include "node/service/request.h"
#include "node/service/tenants/fair_shares.h"
#include "node/service/tenants/rate_limits.h"
#include "ring/autopilot_state.h"
#include "storage/store.h"

namespace coterie::service {

/// Decides whether a client's request goes, waits or is refused. An error is a refusal. The service
/// asks at five points, and the first reason that applies wins:
///
///     on_arrival()  1. the node was frozen, and may have been removed
///     admit()       2. the bucket is above its rate limit
///                   3. the disk is behind with its writes
///                   4. a change has missed its write window
///                   5. the deadline has passed
///                   6. the process is short of memory
///                   7. the connection or the shard has too much in flight, or a standing queue
///     on_begin()    8. the bucket takes more than its share of the shard; the request then waits
///     on_write()    9. a put would make a full bucket grow
///                  10. eviction is behind; the request then waits
///     may_answer() 11. the process has no memory for the large answer to a read
///
/// admit(), on_begin() and finish() also charge the request to its bucket's share and rate limit.
/// Ports, queues and the coordinator refuse work at their own limits, or if memory is short.
/// Used by one thread.
class Admission {
 public:
  struct Parts {
    const ClampedClock& clock;
    const Clock& own_clock;  ///< unlike `clock`, it never stands still during an event
    Timers& timers;
    const Turns& turns;
    ShardCalls& shard_calls;
    ShardCalls::Target self;
    MemoryGauge memory = {};
    /// Refuses a put that would make a full bucket grow.
    std::function<Result<void>(BytesView key, const wire::Put& put)> check_room;
  };
  struct Limits {
    std::size_t requests_a_connection = limits::in_flight_requests_a_connection;
    std::size_t bytes_a_connection = limits::in_flight_bytes_a_connection;
    std::size_t requests_a_shard = limits::in_flight_requests_a_shard;
    std::size_t bytes_a_shard = limits::in_flight_bytes_a_shard;
    Duration delay_target = limits::queue_delay_target;
    /// While the shard is overloaded (is_under_pressure()), it refuses requests that have waited
    /// longer than this.
    Duration delay_most = 10 * limits::queue_delay_target;
    Duration delay_interval = limits::queue_delay_interval;
  };
  struct Request {
    const Bucket& bucket;
    std::size_t bytes = 0;
    Arrival arrived;
    Instant deadline;
    /// The store's backlog, if the request is a write that this shard executes.
    Backlog backlog = Backlog::none;
    std::uint64_t not_after_ms = 0;  ///< as in wire::Apply, if this shard executes the request
    bool only_reads = false;
    /// The tokens that the request takes from its bucket's rate limit, or nullopt if none applies.
    /// If 0, only its bytes count, and the limit does not refuse it.
    std::optional<double> tokens = {};
  };
  /// What an admitted request holds until finish().
  struct Ticket {
    BucketId bucket;
    bool is_metered = false;
    std::size_t bytes = 0;
    Evictions::Write paced = {};  ///< has no bytes unless this is a write to a bucket that evicts
  };
  enum class Verdict : std::uint8_t { go, wait };

  Admission(Parts parts, const Limits& limits);

  void set_view(std::shared_ptr<const RingView> view);
  /// `evictions` must live as long as requests are served.
  void set_evictions(Evictions& evictions) { evictions_ = &evictions; }
  [[nodiscard]] Evictions* evictions() const { return evictions_; }
  /// Returns null unless the bucket evicts.
  [[nodiscard]] Evictions* evictions_of(const Bucket& bucket) const {
    return evicts(bucket) ? evictions_ : nullptr;
  }

  /// Notices that this process was frozen for so long that the autopilot may have removed the node.
  /// Call this about once a second.
  void note_running(const autopilot::Policy& policy);
  /// Refuses requests for a few seconds after such a stall, because the node may not have heard of
  /// its removal yet. Calls of registers skip this check, because a majority answers them.
  [[nodiscard]] Result<void> on_arrival(const autopilot::Policy& policy) {
    return policy.replace_after.count() == 0 ? Result<void>() : check_stall(policy);
  }

  /// Counts a new request as in flight, or refuses it. A request may exceed the size limit of its
  /// connection or shard if it is the only one in flight there.
  ///
  /// How long the request has been queued is known only as a range (see Arrival). The longest
  /// possible wait is used to detect overload. But the request is refused for its delay only if
  /// even the shortest possible wait is too long, so a slow event loop still serves some requests.
  ///
  /// Callers pass constants in most fields of `request`, so inlining removes most checks. Without
  /// always_inline, g++ does not inline this function, because the library is too large.
  [[nodiscard, gnu::always_inline]] Result<void> admit(const Request& request,
                                                       ConnectionLoad& connection, Instant now) {
    shares_.work_for(request.bucket.id);
    if (request.tokens == 0.0) {
      rates_.charge(request.bucket.id, 0, request.bytes);
    } else if (request.tokens) {
      if (auto goes = rates_.admit(request.bucket, *request.tokens, request.bytes); !goes)
        return goes;
    }
    if (is_disk_behind(request)) return disk_refusal();
    if (request.not_after_ms != 0) {
      if (auto in_time = check_window(request.not_after_ms, wall_ms()); !in_time) return in_time;
    }
    if (request.deadline <= now) return expire();
    if (parts_.memory.is_short()) return std::unexpected(MemoryGauge::refusal());
    return reserve(request.bytes, request.arrived, shares_.is_light(request.bucket.id), connection,
                   now);
  }
  /// Judges an admitted request again after a wait. Only the reasons 3, 5 and 6 apply.
  [[nodiscard, gnu::always_inline]] Result<void> admit_again(const Request& request, Instant now) {
    shares_.work_for(request.bucket.id);
    if (is_disk_behind(request)) return disk_refusal();
    if (request.deadline <= now) return expire();
    // A write already holds its memory, and frees it by finishing. A read has yet to allocate its
    // answer, so it is refused like a new request.
    if (request.only_reads && parts_.memory.is_short())
      return std::unexpected(MemoryGauge::refusal());
    return {};
  }
  /// Counts a query of an index towards its bucket's rate limit, or refuses it.
  [[nodiscard]] Result<void> admit_query(const Bucket& bucket) {
    return bucket.has_max_rate() ? rates_.admit(bucket, 1, 0) : Result<void>();
  }

  /// Charges a query for the records that it has read. Returns false if its page should end,
  /// because the bucket has used up its rate.
  bool charge_query(const Bucket& bucket, double requests) {
    if (!bucket.has_max_rate()) return true;
    rates_.charge(bucket.id, requests, 0);
    return !rates_.is_in_debt(bucket.id);
  }

  /// Judges an admitted request whose records are in memory. After `wait`, call wait_for_share(),
  /// and ask again with `has_waited` when the request resumes. A write is then refused if it has
  /// missed its window.
  [[nodiscard, gnu::always_inline]] Result<Verdict> on_begin(BucketId bucket, bool has_waited,
                                                             std::uint64_t not_after_ms) {
    if (has_waited) [[unlikely]] {
      const auto in_time = check_window(not_after_ms, wall_ms());
      if (!in_time) return std::unexpected(in_time.error());
    } else if (shares_.must_wait(bucket)) [[unlikely]] {
      return Verdict::wait;
    }
    shares_.begin_request(bucket);
    return Verdict::go;
  }
  /// Calls `resume` in a later event, or refuses the request. See FairShares::wait().
  [[nodiscard]] Result<void> wait_for_share(const Ticket& ticket, Instant deadline,
                                            std::uint64_t not_after_ms,
                                            std::move_only_function<void()> resume);

  /// Judges a put that on_begin() has let go. After `wait`, call delay(), and ask again when the
  /// put resumes. It then gets `go`, because a write waits only once. `key` is the stored key.
  [[nodiscard]] Result<Verdict> on_write(Ticket& ticket, const Bucket& bucket, BytesView key,
                                         const wire::Put& put);
  /// Judges the change of a register. Reason 9 is left to the coordinator, which learns the size.
  [[nodiscard]] Verdict on_write(Ticket& ticket, const Bucket& bucket, BytesView partition_key);
  /// Calls `resume` in a later event. The wait uses at most half of the time until the deadline
  /// or wire::Put::not_after_ms, so the write is slowed but not refused.
  void delay(const Ticket& ticket, Instant deadline, std::uint64_t not_after_ms,
             std::move_only_function<void()> resume);

  /// Returns false if the process lacks the memory to send this large answer to a read. The caller
  /// must then send MemoryGauge::refusal(). The answer to a write is always sent, because the write
  /// has been executed.
  [[nodiscard]] bool may_answer(std::size_t bytes, bool is_read) {
    return bytes <= MemoryGauge::small_answer_bytes || !is_read || may_send_large(bytes);
  }
  /// Releases what a request holds, and charges its answer. A page of a bucket's listing takes one
  /// more token of the rate limit, if it has records.
  void finish(const Ticket& ticket, ConnectionLoad& connection, std::size_t answer_bytes,
              bool is_listed_page);

  /// Gives access for the work that passes none of the points above: the requests of other nodes,
  /// and the later events of a request.
  [[nodiscard]] tenants::FairShares& shares() { return shares_; }
  [[nodiscard]] const tenants::FairShares& shares() const { return shares_; }
  [[nodiscard]] std::vector<tenants::HeldBack> held_back() const;

  /// Returns true while the shard is overloaded, meaning that for a whole `delay_interval` every
  /// request was queued for longer than `delay_target`. In this state, reads contact no more owners
  /// than necessary, and repairs and transfers are postponed. It also ends if requests stop coming.
  [[nodiscard]] bool is_under_pressure(Instant now) const { return is_standing_ && is_recent(now); }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t expired() const { return expired_; }  ///< counts reason 5
  [[nodiscard]] std::uint64_t refused() const { return refused_; }  ///< counts reason 7

 private:
  [[nodiscard]] Result<void> check_stall(const autopilot::Policy& policy);
  [[nodiscard, gnu::always_inline]] bool is_disk_behind(const Request& request) {
    return shares_.backlog_for(request.bucket.id, request.bytes, request.backlog) >=
           Backlog::clients_wait;
  }
  [[nodiscard]] static Result<void> disk_refusal();
  [[nodiscard]] Result<void> expire();
  [[nodiscard]] Result<void> reserve(std::size_t bytes, Arrival arrived, bool is_light,
                                     ConnectionLoad& connection, Instant now);
  [[nodiscard]] bool may_send_large(std::size_t bytes);
  [[nodiscard]] bool is_recent(Instant now) const {
    return now - interval_end_ < limits_.delay_interval;
  }
  void look_at_queue(Duration delay, Instant now);
  [[nodiscard]] std::unexpected<Error> refuse(const char* why, Duration retry_after);
  /// Returns the time at which a write's window closes, or Instant::max() if `not_after_ms` is 0.
  [[nodiscard]] Instant window_end(std::uint64_t not_after_ms) const;
  [[nodiscard]] std::uint64_t wall_ms() const { return ms_since_1970(parts_.clock.wall_now()); }

  Parts parts_;
  Limits limits_;
  tenants::FairShares shares_;
  tenants::RateLimits rates_;
  Evictions* evictions_ = nullptr;
  std::size_t requests_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t expired_ = 0;
  std::uint64_t refused_ = 0;
  bool is_standing_ = false;
  Instant interval_end_{};
  Duration least_delay_ = Duration::max();
  Instant ran_at_;
  Instant may_be_removed_until_ = Instant::min();
  Instant next_large_answer_ = Instant::min();
};

}  // namespace coterie::service
