#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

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
#include "ring/autopilot_state.h"
#include "storage/store.h"

namespace coterie::service {

/// Decides whether a client's request goes, waits or is refused. An error is a refusal. The service
/// asks at four points, and the first reason that applies wins:
///
///     on_arrival()  1. the node was frozen, and may have been removed
///     admit()       2. the disk is behind with its writes
///                   3. a change has missed its write window
///                   4. the deadline has passed
///                   5. the process is short of memory
///                   6. the connection or the shard has too much in flight, or a standing queue
///     on_write()    7. a put would make a full bucket grow
///                   8. eviction is behind; the request then waits
///     may_answer()  9. the process has no memory for the large answer to a read
///
/// Ports, queues and the coordinator also refuse work at their own limits, or if memory is short.
/// The limits for single buckets are in tenants/.
/// This class does no I/O, and is used on the shard's event loop.
class Admission {
 public:
  struct Parts {
    const ClampedClock& clock;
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
    std::size_t bytes = 0;
    Arrival arrived;
    Instant deadline;
    /// The store's backlog, if the request is a write that this shard executes.
    Backlog backlog = Backlog::none;
    std::uint64_t not_after_ms = 0;  ///< as in wire::Apply, if this shard executes the request
    bool only_reads = false;
    /// True if the request continues after a wait. It counts as in flight already. admit() then
    /// checks only the disk and the deadline, and for a read also the memory.
    bool is_resumed = false;
    /// True if other buckets make the shard busy. The request is then not refused for its delay,
    /// and its connection has higher limits.
    bool is_light = false;
  };
  /// What an admitted request holds until finish().
  struct Ticket {
    std::size_t bytes = 0;
    Evictions::Write paced = {};  ///< has no bytes unless this is a write to a bucket that evicts
  };
  enum class Verdict : std::uint8_t { go, wait };

  Admission(Parts parts, const Limits& limits);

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
  /// After such a stall, the node needs a moment to hear of its removal, and must not answer from
  /// its own copies meanwhile. Calls of registers need not ask, because they ask a majority.
  [[nodiscard]] Result<void> on_arrival(const autopilot::Policy& policy) {
    return policy.replace_after.count() == 0 ? Result<void>() : check_stall(policy);
  }

  /// Counts a request as in flight, or refuses it. A request may exceed the size limit of its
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
    if (request.backlog >= Backlog::clients_wait) return disk_refusal();
    if (request.not_after_ms != 0 && !request.is_resumed) {
      if (auto in_time = check_window(request.not_after_ms, wall_ms()); !in_time) return in_time;
    }
    if (request.deadline <= now) return expire();
    // A resumed write already holds its memory, and frees it by finishing. A resumed read has yet
    // to allocate its answer, so it is refused like a new request.
    if ((!request.is_resumed || request.only_reads) && parts_.memory.is_short()) {
      return std::unexpected(MemoryGauge::refusal());
    }
    if (request.is_resumed) return {};
    return reserve(request.bytes, request.arrived, request.is_light, connection, now);
  }

  /// Judges an admitted write whose records are in memory. After `wait`, call delay(), and ask
  /// again when the write resumes: a write waits only once. `key` is the stored key.
  [[nodiscard]] Result<Verdict> on_write(Ticket& ticket, const Bucket& bucket, BytesView key,
                                         const wire::Put& put);
  /// The same for the change of a register. Only the coordinator can check its size.
  [[nodiscard]] Verdict on_write(Ticket& ticket, const Bucket& bucket, BytesView partition_key);
  /// Calls `resume` in a later event. The wait uses at most half of the time until the deadline
  /// or wire::Put::not_after_ms, so the write is slowed but not refused.
  void delay(const Ticket& ticket, Instant deadline, std::uint64_t not_after_ms,
             std::move_only_function<void()> resume);

  /// Refuses a write that has missed its window during a wait.
  [[nodiscard]] Result<void> check_in_window(std::uint64_t not_after_ms) const {
    return check_window(not_after_ms, wall_ms());
  }
  /// Returns the time at which a write's window closes, or Instant::max() if `not_after_ms` is 0.
  [[nodiscard]] Instant window_end(std::uint64_t not_after_ms) const;

  /// Returns false if the answer to a read is large, and the process has no memory to send it. The
  /// caller must then send MemoryGauge::refusal() instead. admit() cannot check this, because the
  /// answer's size is not known yet. The answer to a write is always sent, because the write has
  /// already been executed.
  [[nodiscard]] bool may_answer(std::size_t bytes, bool is_read) {
    return bytes <= MemoryGauge::small_answer_bytes || !is_read || may_send_large(bytes);
  }
  /// Releases what a request holds. Call this when its answer is sent.
  void finish(const Ticket& ticket, ConnectionLoad& connection);

  /// Returns true while the shard is overloaded, meaning that for a whole `delay_interval` every
  /// request was queued for longer than `delay_target`. In this state, reads contact no more owners
  /// than necessary, and repairs and transfers are postponed. It also ends if requests stop coming.
  [[nodiscard]] bool is_under_pressure(Instant now) const { return is_standing_ && is_recent(now); }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t expired() const { return expired_; }  ///< counts reason 4
  [[nodiscard]] std::uint64_t refused() const { return refused_; }  ///< counts reason 6

 private:
  [[nodiscard]] Result<void> check_stall(const autopilot::Policy& policy);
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
  [[nodiscard]] std::uint64_t wall_ms() const;

  Parts parts_;
  Limits limits_;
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
