#pragma once

#include <cstdint>
#include <optional>

#include "base/instant.h"

namespace coterie::transfer {

/// Measures how fast records arrive: the bytes of the last minutes, divided by the time in which
/// streams ran. While nothing is streamed, the result stays the same.
class StreamPace {
 public:
  /// Call this while a stream waits for a reply. The waiting time is part of the measurement.
  void wait(Instant now);
  /// Adds bytes that have arrived to the measurement.
  void count(Instant now, std::uint64_t bytes);
  /// Call this when there is nothing to stream. The idle time is left out of the measurement.
  void rest();
  /// Returns the measured speed, or 0 if nothing has arrived yet.
  [[nodiscard]] std::uint64_t bytes_a_second() const;

 private:
  std::optional<Instant> since_;  // the time up to which streaming time has been counted
  Duration took_{0};
  std::uint64_t bytes_ = 0;
};

}  // namespace coterie::transfer
