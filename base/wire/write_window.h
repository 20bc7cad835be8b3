#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/instant.h"

namespace coterie {

/// Keeps a late attempt of a write from undoing later writes
/// (docs/internals/repeated-writes.md). The sender of a write has one object for all its attempts.
///
/// Each attempt names the last millisecond at which an owner may execute it. If the sender gives
/// an attempt up, the next attempt gets a timestamp after that millisecond.
class WriteWindow {
 public:
  /// Begins an attempt, and returns its wire::Put::not_after_ms. `cluster_time` is the time of the
  /// nodes' clocks at `now`, and `length` is how long the way to the owner may usually take.
  [[nodiscard]] std::uint64_t open(Instant now, WallTime cluster_time, Duration length);
  /// Returns true if `refusal` says that the attempt has missed its window. The write should then
  /// be sent again at once, and gets a window that ends later.
  [[nodiscard]] bool widen(const Error& refusal, Instant now);
  /// Notes that the attempts so far may have been executed, and that the next one replaces them.
  /// Returns the time at which their windows have closed. Send the next attempt only then.
  Instant abandon();
  /// Returns how far refusals have shown an owner's time to be ahead of `cluster_time`.
  [[nodiscard]] std::uint64_t lead_ms() const { return lead_ms_; }
  /// Returns the wire::Put::repeats_after_ms of the next attempt.
  [[nodiscard]] std::uint64_t abandoned_ms() const { return abandoned_ms_; }

 private:
  Instant opened_;
  Instant closes_;
  Duration extra_{};           // added to the length, because the way has proved slow
  std::uint64_t sent_ms_ = 0;  // the owner's time at opened_, as far as the sender knows it
  std::uint64_t lead_ms_ = 0;  // how far the owner's timestamps have proved to be ahead
  std::uint64_t not_after_ms_ = 0;
  std::uint64_t abandoned_ms_ = 0;
};

/// The owner's check of an attempt that it would execute at `at_ms`. Returns `expired` if that is
/// too late, and the delay in Error::retry_after_ms. If `not_after_ms` is 0, any time will do.
[[nodiscard]] Result<void> check_window(std::uint64_t not_after_ms, std::uint64_t at_ms);

}  // namespace coterie
