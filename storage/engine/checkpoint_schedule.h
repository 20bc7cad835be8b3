#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/instant.h"
#include "storage/engine/checkpointer.h"
#include "storage/engine/shard_data.h"
#include "storage/store.h"

namespace coterie {

/// Decides when a checkpoint of the active overlay is due, and how much writers must be slowed down
/// because checkpoints or the log have fallen behind. It also knows how much time the checkpoint
/// thread has to spare.
class CheckpointSchedule {
 public:
  struct Options {
    /// An overlay is full once it has this many bytes or records.
    std::size_t overlay_bytes = 0;
    std::size_t overlay_records = 0;
    /// A checkpoint is due this long after the overlay's first write, even if the overlay is not
    /// full.
    Duration overlay_age{};
    std::size_t segment_bytes = 0;
  };
  /// `on_age` is called when a checkpoint has become due because of the overlay's age.
  CheckpointSchedule(const ShardData& data, const Checkpointer& checkpointer, Timers& timers,
                     const Options& options, std::function<void()> on_age);

  /// Starts the timer for the overlay's age, unless it is running or has already expired. Call this
  /// after each write to the overlay.
  void on_write() {
    if (!is_overdue_) age_timer_.start(options_.overlay_age);
  }
  /// Resets the overlay's age, so that it no longer makes a checkpoint due. Call this when a
  /// checkpoint has taken over the overlay.
  void on_freeze();
  [[nodiscard]] bool is_full() const { return filled() >= 1; }
  [[nodiscard]] bool is_due() const { return is_overdue_ || is_full(); }
  /// Makes a checkpoint due now, unless the overlay is empty.
  void make_due() { is_overdue_ = !data_.active().is_empty(); }

  /// Notes that somebody waits until the present writes are in the table. See slack().
  void await() {
    awaited_ = checkpointer_.checkpoints() + (checkpointer_.frozen() == nullptr ? 1 : 2);
  }

  /// Lowers the size of the overlay when room is short, so that its checkpoint fits into the
  /// table and the log needs no new segments.
  void fit_to_room(std::uint64_t table_free_bytes, std::uint64_t disk_free_bytes);
  /// Returns true if fit_to_room() has made the overlay smaller.
  [[nodiscard]] bool is_short_of_room() const { return most_bytes_ < options_.overlay_bytes; }

  /// `unlogged_bytes` is the size of the writes that wait for the log. Overwrites of one key fill
  /// no overlay, so these bytes need their own limit. Client writes are refused at `overlay_bytes`.
  [[nodiscard]] Backlog backlog(std::size_t unlogged_bytes) const;
  /// Returns true if the store should pause its log writes so that the running checkpoint can catch
  /// up. Many short pauses are better than a full overlay, which would block writers until the
  /// checkpoint ends.
  ///
  /// The pauses begin when the active overlay is 50% full. This threshold rises with the
  /// checkpoint's progress: halfway through, it is 75%.
  [[nodiscard]] bool holds_writers() const;
  /// Notes whether log writes are paused now, so that has_released_writers() can detect the end of
  /// the pause. Call this at the end of each turn.
  void end_turn();
  /// Returns 1 if the checkpoint thread may work slowly. Returns less as the next overlay fills,
  /// and for an awaited checkpoint. Returns 0 if room is short, or if checkpoints have lagged
  /// lately.
  [[nodiscard]] double slack() const;
  /// Returns true if log writes were paused for a checkpoint at the end of the last turn, and may
  /// continue now.
  [[nodiscard]] bool has_released_writers() const { return held_writers_ && !holds_writers(); }
  /// Makes holds_writers() return false from now on, so that log writes no longer pause for a slow
  /// checkpoint. Call this when the store closes.
  void stop_holding() { may_hold_ = false; }

 private:
  /// Returns how full the overlay is: 1 if it has reached its limit of bytes or its limit of
  /// records.
  [[nodiscard]] double filled() const {
    const auto part = [](std::size_t of, std::size_t whole) {
      return static_cast<double>(of) / static_cast<double>(whole);
    };
    return std::max(part(data_.active().bytes(), most_bytes_),
                    part(data_.active().records(), options_.overlay_records));
  }

  const ShardData& data_;
  const Checkpointer& checkpointer_;
  const Options options_;
  // The limit of an overlay, as fit_to_room() has set it.
  std::size_t most_bytes_ = options_.overlay_bytes;
  Alarm age_timer_;
  std::uint64_t awaited_ = 0;  // somebody waits until so many checkpoints have ended
  bool is_overdue_ = false;
  bool held_writers_ = false;
  bool may_hold_ = true;
  bool has_lagged_ = false;  // since the last checkpoint began
  bool had_lagged_ = false;  // during the checkpoint before
};

}  // namespace coterie
