#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "base/hlc.h"
#include "base/instant.h"
#include "base/policy.h"
#include "base/wire/messages.h"

/// All attempts of a write carry one *name*. Owners use it to give them one effect
/// (docs/internals/repeated-writes.md).
namespace coterie {

/// Stamps are multiples of this. The numbers between two stamps tell a write's attempts apart.
inline constexpr std::uint64_t stamp_step = 64;
inline constexpr std::uint8_t repetitions_most = stamp_step - 2;

/// The members are those of wire::Put.
struct WriteName {
  std::uint64_t stamp = 0;  ///< 0 if the write has no name
  std::uint64_t lane = 0;
  std::uint8_t repetition = 0;
  bool is_rough = false;

  [[nodiscard]] static WriteName of(const wire::Put& put) {
    return {put.stamp, put.lane, put.repetition, put.is_stamp_rough};
  }
  void add_to(wire::Put& put) const;
  /// Returns true if a repetition could lose against a much earlier write, because an owner's time
  /// has proved to be `lead_ms` ahead of the sender's.
  [[nodiscard]] bool is_too_old(std::uint64_t lead_ms) const;
  /// Returns the RequestId::high that the sender must give all attempts of a write with a lane.
  [[nodiscard]] std::uint64_t request_high() const;
};

/// Returns true if a second execution of the put could show. It cannot for a delete that takes
/// only what its context covers.
[[nodiscard]] bool needs_name(const wire::Put& put, Resolver resolver);

/// Draws the names for one sender's writes. Thread-safe.
///
/// A record remembers only the newest stamp of each lane. So a lane carries one write of a key at a
/// time, and is never used again once one of its writes is in doubt.
class WriteNames {
 public:
  /// A name, and the lane that it occupies until it is given back.
  struct Taken {
    WriteName name;
    std::uint32_t group = 0;
    std::uint64_t lane_bit = 0;  ///< 0 if it occupies none
  };

  /// `seed` must be random, because it tells these lanes from those of all other senders.
  explicit WriteNames(std::uint64_t seed);

  /// Returns nullopt if too many writes of the key are in progress. A write in an lww bucket needs
  /// no lane.
  [[nodiscard]] std::optional<Taken> take(const wire::Key& key, Resolver resolver, WallTime now);
  /// Frees the lane. Call this when the write has ended, or before it is repeated. Further calls do
  /// nothing.
  void give_back(Taken& taken, bool is_in_doubt);
  /// Makes later stamps higher than a timestamp that a client has seen, unless that is far ahead.
  void observe(Timestamp seen, WallTime now);

 private:
  [[nodiscard]] std::uint64_t next_stamp(WallTime now);

  std::atomic<std::uint64_t> last_stamp_ = 0;
  std::array<std::atomic<std::uint64_t>, 64> lanes_;
  // Keys are hashed into groups. Each group has a bit for each lane that one of its keys occupies.
  std::array<std::atomic<std::uint64_t>, 4096> occupied_{};
};

}  // namespace coterie
