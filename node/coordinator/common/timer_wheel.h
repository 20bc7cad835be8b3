#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/instant.h"
#include "node/coordinator/common/local_replica.h"

namespace coterie::coordinator {

/// Timers for many operations, with millisecond resolution. Adding a timer takes O(1). Timers
/// cannot be cancelled: each has a tag that identifies its operation, and the caller ignores the
/// tags of finished operations. Times must not be negative.
class TimerWheel {
 public:
  /// Adds a timer, identified by `tag`, that expires at `when` or up to a millisecond later, but
  /// never earlier. A time in the past is due at once.
  void add(Instant when, Tag tag);
  /// Returns when advance() must be called next: the earliest time at which a timer may expire.
  /// Returns nullopt if there are no timers.
  [[nodiscard]] std::optional<Instant> next() const;
  /// Advances the time to `now`, and appends the tags of all expired timers to `due`. The tags are
  /// ordered by expiry millisecond, and then by when their timers were added.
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
  // The emptied lists of earlier slots. The next slots reuse their memory while it is in the cache.
  // There are never more lists than slots.
  std::vector<std::vector<Entry>> spare_;
  std::int64_t current_ = 0;  // the millisecond up to which due timers have been returned
  // The next millisecond whose slot has timers, or nullopt if the wheel is empty. Cached because it
  // is needed after each event.
  std::optional<std::int64_t> next_;
};

}  // namespace coterie::coordinator
