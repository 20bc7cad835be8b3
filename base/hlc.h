#pragma once

#include <compare>
#include <cstdint>

#include "base/instant.h"

namespace coterie {

/// A hybrid logical timestamp: 48 bits of wall-clock milliseconds, then 16 bits of counter. It
/// orders writes in lww buckets and decides expiry. It says nothing about causality.
struct Timestamp {
  std::uint64_t value = 0;

  constexpr auto operator<=>(const Timestamp&) const = default;
  [[nodiscard]] constexpr std::uint64_t wall_ms() const { return value >> 16; }
};

/// A hybrid logical clock (Kulkarni et al. 2014, "Logical Physical Clocks"). It is not thread-safe.
/// Each shard has one. The SDK installs this header, so keep even the functions that no node calls.
class HybridClock {
 public:
  /// Returns a timestamp that is at least `now`, and higher than any that this clock has issued or
  /// adopted so far.
  Timestamp make(WallTime now);
  /// Like make(), but the result is also higher than `floor`. This lets a put in an lww bucket win
  /// against the value that it replaces.
  Timestamp make_above(WallTime now, Timestamp floor);
  /// Adopts a peer's timestamp, so that this clock's next timestamps are higher. If the peer's
  /// timestamp is more than `limits::max_clock_skew` ahead of `now`, returns false and ignores it.
  bool observe(WallTime now, Timestamp theirs);
  [[nodiscard]] Timestamp last() const { return last_; }

 private:
  Timestamp last_;
};

}  // namespace coterie
