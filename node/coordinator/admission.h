#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/error.h"
#include "base/instant.h"
#include "base/limits.h"

namespace coterie::coordinator {

/// A request's arrival time. The event loop knows only that the request arrived between `earliest`
/// and `latest`.
struct Arrival {
  Instant earliest;
  Instant latest;
};

/// Decides which client requests a shard accepts. It limits the number and total size of the
/// requests in flight, per connection and per shard. While the shard is overloaded (see
/// is_under_pressure()), it also refuses requests that have been queued for too long. This class
/// does no I/O, and is used on the shard's event loop.
class Admission {
 public:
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

  /// The number and total size of the requests in flight on one connection.
  struct Connection {
    std::size_t requests = 0;
    std::size_t bytes = 0;
  };

  Admission() : Admission(Limits{}) {}
  explicit Admission(const Limits& limits) : limits_(limits) {}

  /// Admits a request of size `bytes`, or returns `overloaded` with a suggested retry delay. A
  /// request may exceed the size limit of its connection or shard if it is the only one in flight
  /// there.
  ///
  /// How long the request has been queued is known only as a range (see Arrival). The longest
  /// possible wait is used to detect overload. But the request is refused for its delay only if
  /// even the shortest possible wait is too long, so a slow event loop still serves some requests.
  [[nodiscard]] Result<void> start(Connection& connection, std::size_t bytes,
                                   const Arrival& arrived, Instant now);
  /// Releases the capacity that start() reserved for a request. Call this when the reply is sent.
  void finish(Connection& connection, std::size_t bytes);

  /// Returns true while the shard is overloaded, meaning that for a whole `delay_interval` every
  /// request was queued for longer than `delay_target`. In this state, reads contact no more owners
  /// than necessary, and repairs and transfers are postponed. It also ends if requests stop coming.
  [[nodiscard]] bool is_under_pressure(Instant now) const { return is_standing_ && is_recent(now); }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t refused() const { return refused_; }

 private:
  [[nodiscard]] bool is_recent(Instant now) const {
    return now - interval_end_ < limits_.delay_interval;
  }
  void look_at_queue(Duration delay, Instant now);
  [[nodiscard]] std::unexpected<Error> refuse(const char* why, Duration retry_after);

  Limits limits_;
  std::size_t requests_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t refused_ = 0;
  bool is_standing_ = false;
  Instant interval_end_{};
  Duration least_delay_ = Duration::max();
};

}  // namespace coterie::coordinator
