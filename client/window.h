#pragma once

#include <array>
#include <cstddef>

#include "base/instant.h"
#include "base/limits.h"

namespace coterie::client {

/// Limits the unanswered requests on a link to about as many as the shard can serve without long
/// waits. The window grows in steps and shrinks by factors (Chiu and Jain, 1989). Two signs make it
/// shrink:
///
/// - Requests wait in a queue (Nichols and Jacobson, "Controlling Queue Delay", 2012): every answer
///   in an interval was more than limits::client_latency_target slower than the fastest recent one.
///   Only the sender can see such a queue, because the requests wait in socket buffers. A slow disk
///   looks the same, so this sign alone never makes the window very small.
/// - The shard refuses a request. This halves the window. Further refusals count only after a
///   pause. If the window falls below one request, the link sends nothing for a while.
///
/// The window grows only while at least half of it is in use. At first it can double with each
/// round trip. Once either sign has appeared, it grows by at most a sixteenth per round trip.
class Window {
 public:
  explicit Window(std::size_t most);

  /// Returns the number of requests that may be unanswered, at least 1.
  [[nodiscard]] std::size_t size() const { return size_ < 1 ? 1 : static_cast<std::size_t>(size_); }
  /// Returns the time before which the link must not send anything.
  [[nodiscard]] Instant held_until() const { return held_until_; }
  /// Returns the average latency of recent answers, or zero before the first one.
  [[nodiscard]] Duration latency() const { return latency_; }

  struct Answer {
    bool is_write = false;
    Duration took{};
    /// The number of unanswered requests just before this answer, including the answered one.
    std::size_t under_way = 0;
  };
  void on_answer(const Answer& answer, Instant now);
  /// Notes that a request still has no answer after the time `so_far.took`.
  void on_silence(const Answer& so_far, Instant now);
  /// Notes that the shard reported a timeout after the time `error.took`. A real answer would have
  /// taken longer. The error may concern only one partition, so it counts only if no answer in the
  /// current limits::queue_delay_interval was faster.
  void on_late_error(const Answer& error, Instant now);
  /// Notes the answer to a scan. Its latency does not count, because it depends on how much was
  /// read.
  void on_scan(std::size_t under_way);
  /// Notes that the shard refused one of `under_way` requests. Until `pause` has passed, further
  /// refusals do not count: they answer requests that were sent before this refusal.
  void on_refusal(std::size_t under_way, Instant now, Duration pause);

 private:
  /// The latencies of reads, or those of writes. They are kept apart because even the fastest write
  /// takes longer than the fastest read.
  struct Kind {
    // The lowest latency in the current interval, which lasts limits::queue_delay_interval.
    Duration least = Duration::max();
    /// The lowest latency in the current period, and in the previous one. A period lasts
    /// limits::client_latency_memory.
    Duration best = Duration::max();
    Duration best_before = Duration::max();
  };

  [[nodiscard]] static bool is_known(const Kind& kind);
  /// Returns the highest normal latency. A slower answer suggests that requests wait in a queue.
  /// Call it only if is_known(kind) is true.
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
