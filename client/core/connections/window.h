#pragma once

#include <array>
#include <cstddef>

#include "base/instant.h"
#include "base/limits.h"

namespace coterie::client {

/// Limits the requests in flight on a link to about as many as the shard can serve without long
/// delays. The window uses additive increase and multiplicative decrease (Chiu and Jain, 1989). Two
/// signals make it shrink:
///
/// - Requests are queuing: all replies in an interval were slow (Nichols and Jacobson, "Controlling
///   Queue Delay", 2012). A reply is slow if it takes longer than the best recent latency plus
///   limits::client_latency_target.
///   Only the sender can see such a queue, because the requests wait in socket buffers. A slow disk
///   looks the same, so this signal alone never makes the window very small.
/// - The shard refuses a request. This halves the window, and further refusals are ignored for a
///   short time. If the window falls below one request, the link sends nothing for a while.
///
/// The window grows only while at least half of it is in use. At first it can double with each
/// round trip. Once either signal has occurred, it grows by at most a sixteenth per round trip.
class Window {
 public:
  explicit Window(std::size_t most);

  /// Returns the number of requests that may be in flight, which is at least 1.
  [[nodiscard]] std::size_t size() const { return size_ < 1 ? 1 : static_cast<std::size_t>(size_); }
  /// Returns the time before which the link must not send anything.
  [[nodiscard]] Instant held_until() const { return held_until_; }
  /// Returns the average latency of recent answers, or zero before the first one.
  [[nodiscard]] Duration latency() const { return latency_; }

  struct Answer {
    bool is_write = false;
    Duration took{};
    /// The number of requests in flight just before this reply arrived, including the one answered.
    std::size_t under_way = 0;
  };
  void on_answer(const Answer& answer, Instant now);
  /// Call this for a request that is still unanswered after `so_far.took`. If that is long enough
  /// to suggest a queue at the shard, the window shrinks.
  void on_silence(const Answer& so_far, Instant now);
  /// Call this when the shard answers with a timeout error. It is treated like a reply that took
  /// `error.took`, so it may shrink the window. A faster reply in the same
  /// limits::queue_delay_interval overrides it, because perhaps only one partition is slow.
  void on_late_error(const Answer& error, Instant now);
  /// Lets the window grow after a reply to a scan. `under_way` is the number of requests in flight.
  /// Scan latency is ignored, because it depends on how much data was read.
  void on_scan(std::size_t under_way);
  /// Halves the window, because the shard has refused a request. `under_way` is the number of
  /// requests in flight. Further refusals are ignored for `pause`, because they concern requests
  /// that were sent before this refusal.
  void on_refusal(std::size_t under_way, Instant now, Duration pause);

 private:
  /// Latency statistics for one kind of request: reads or writes. The two are tracked separately,
  /// because even the fastest write is slower than the fastest read.
  struct Kind {
    // The lowest latency in the current interval, which lasts limits::queue_delay_interval.
    Duration least = Duration::max();
    /// The lowest recent latency, which is taken as the latency without a queue. Once every
    /// limits::client_latency_memory, `best` moves to `best_before` and starts anew, so that old
    /// measurements are forgotten.
    Duration best = Duration::max();
    Duration best_before = Duration::max();
  };

  [[nodiscard]] static bool is_known(const Kind& kind);
  /// Returns the latency threshold above which a reply suggests that requests are queuing. Requires
  /// is_known(kind).
  [[nodiscard]] static Duration allowed(const Kind& kind);
  void grow(std::size_t under_way);
  void shrink(double to, Instant now);
  void look_at_queue(std::size_t under_way, Instant now);

  double most_;
  double size_;
  bool is_fast_ = true;
  Instant quiet_until_ = Instant::min();
  Instant held_until_ = Instant::min();
  std::array<Kind, 2> kinds_;
  Instant interval_end_ = Instant::min();
  Instant memory_end_ = Instant::min();
  Instant shrunk_at_ = Instant::min();
  Duration latency_{};
};

}  // namespace coterie::client
