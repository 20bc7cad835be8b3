#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/instant.h"
#include "node/coordinator/local_replica.h"

namespace coterie::coordinator {

/// Timers for many operations, with millisecond resolution. Adding a timer takes O(1). Timers
/// cannot be cancelled: each has a tag that identifies its operation, and the caller ignores the
/// tags of finished operations. Times must not be negative.
class TimerWheel {
 public:
  /// Makes `tag` due at `when` or up to a millisecond later, but never earlier. A time in the past
  /// is due at once.
  void add(Instant when, Tag tag);
  /// Returns when advance() should be called next, or nullopt if the wheel is empty.
  [[nodiscard]] std::optional<Instant> next() const;
  /// Moves the wheel to `now` and appends the tags that are due to `due`. They are ordered by tick,
  /// and within a tick by when they were added.
  void advance(Instant now, std::vector<Tag>& due);

 private:
  // The number of slots must be a power of two. With 8192 slots, the wheel covers 8 seconds. A
  // timer that expires later than that is reinserted until it is due.
  static constexpr std::size_t slots = 8192;
  static constexpr Duration tick = std::chrono::milliseconds(1);

  struct Entry {
    std::int64_t tick = 0;
    Tag tag;
  };

  void put(const Entry& entry);
  void leap(std::int64_t target);
  [[nodiscard]] std::optional<std::int64_t> next_tick() const;

  std::array<std::vector<Entry>, slots> slots_;
  std::array<std::uint64_t, slots / 64> occupied_{};
  std::vector<Entry> moved_;  // scratch space for advance(); a member to avoid reallocation
  std::int64_t current_ = 0;  // the last tick whose timers advance() has returned
  // Caches next_tick(), because its result is needed after each event.
  std::optional<std::int64_t> next_;
};

}  // namespace coterie::coordinator
