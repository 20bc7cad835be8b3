#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/instant.h"
#include "storage/log_writer.h"
#include "storage/store.h"

namespace coterie {

/// Keeps segments ready for the log, and knows whether the disk has room for more. The commit
/// thread does the work: it recycles segments whose appends are all in the table, makes spare ones,
/// and fills them with zeros. All methods are called on the loop.
class SegmentUpkeep {
 public:
  struct Options {
    /// The pause after which the log looks again for room on a full disk.
    Duration full_retry{};
    /// Zeros are written to this many bytes of a spare segment at once. Then a pause of fill_pause
    /// follows.
    std::size_t fill_bytes = 0;
    Duration fill_pause{};
  };

  /// `on_change` is called on the loop, never from within a method of this class. It is called when
  /// some work has ended, and when a batch for which the disk was too full should be written again.
  SegmentUpkeep(std::shared_ptr<LogWriter> writer, Worker& worker, Timers& timers,
                const Options& options, std::function<void()> on_change);
  ~SegmentUpkeep() { stop(); }
  SegmentUpkeep(const SegmentUpkeep&) = delete;
  SegmentUpkeep& operator=(const SegmentUpkeep&) = delete;

  /// Recycles the segments that have no appends after `position`. Keeps at most `spares_most` spare
  /// segments, and makes new ones if there are too few.
  void recycle(LogPosition position, std::size_t spares_most);
  /// Call this when the log has failed. `on_change` is not called any more.
  void stop();

  /// Call this after other work of the commit thread on the log. `state` is the state of the
  /// segments after that work.
  void learn(const SegmentState& state) { state_ = state; }
  /// Call this when the disk has no room for a batch. Do not write it again while waits_for_room()
  /// is true.
  void on_no_room(const Error& why);
  /// Call this when a batch was written or synced.
  void on_written();
  /// Makes a new spare segment if there are too few.
  void replenish();

  [[nodiscard]] bool waits_for_room() const { return waits_for_room_; }
  /// The disk's error while there is no room for a new segment or for a batch, else nullopt.
  [[nodiscard]] const std::optional<Error>& full() const { return full_; }
  [[nodiscard]] std::uint64_t log_bytes() const { return state_.log_bytes; }

 private:
  struct Job;

  void submit(const std::shared_ptr<Job>& job);
  void finish(const Job& job);
  void fill_later();
  void learn_room(const Result<void>& room, bool is_low);
  void retry_later();

  const std::shared_ptr<LogWriter> writer_;
  Worker& worker_;
  Timers& timers_;
  const Options options_;
  const std::function<void()> on_change_;
  SegmentState state_;  // the state of the segments after the commit thread's last job
  bool is_recycling_ = false;
  bool waits_for_room_ = false;
  std::optional<Error> full_;
  std::optional<TimerId> retry_timer_;
  std::optional<TimerId> fill_timer_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie
