#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/error.h"
#include "base/instant.h"
#include "base/limits.h"

namespace coterie::coordinator {

/// The time when a request came in. An event loop does not know the exact time, only that it lies
/// between `earliest` and `latest`.
struct Arrival {
  Instant earliest;
  Instant latest;
};

/// Decides which client requests a shard accepts. It limits the number and size of unanswered
/// requests, for each connection and for the shard. While there is a standing queue, it also
/// refuses requests that have waited too long. A standing queue means that every request of a whole
/// interval has waited longer than `delay_target`. This class does no I/O. It is used on the
/// shard's loop.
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

  /// The number and size of the unanswered requests of one connection. The shard keeps one such
  /// object for each connection.
  struct Connection {
    std::size_t requests = 0;
    std::size_t bytes = 0;
  };

  Admission() : Admission(Limits{}) {}
  explicit Admission(const Limits& limits) : limits_(limits) {}

  /// Counts a request of `bytes` that came in at `arrived` and is about to start. If the request is
  /// refused, returns `overloaded` with a time after which to retry. A request that is alone on its
  /// connection is not refused for its size. The wait since Arrival::earliest decides whether the
  /// shard counts as overloaded. The wait since Arrival::latest decides whether this request is
  /// refused. So only requests that have certainly waited too long are refused, and even a slow
  /// event loop still serves some.
  [[nodiscard]] Result<void> start(Connection& connection, std::size_t bytes,
                                   const Arrival& arrived, Instant now);
  /// Removes a started request from the counts. Call this when the reply is on its way.
  void finish(Connection& connection, std::size_t bytes);

  /// Returns true while the shard is overloaded: all requests of an interval have waited longer
  /// than `delay_target`. Reads then ask no extra owners, and repairs and transfers wait.
  [[nodiscard]] bool is_under_pressure() const { return is_standing_; }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t refused() const { return refused_; }

 private:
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
