#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "storage/log/log_writer.h"
#include "storage/store.h"

namespace coterie {

/// Keeps spare segments ready for the log, and tracks whether the disk is full. The file I/O runs
/// on the commit thread, which recycles fully checkpointed segments, creates spare ones and fills
/// them with zeros. All methods must be called on the shard's event loop.
class SegmentUpkeep {
 public:
  struct Options {
    /// How long to wait before retrying when the disk is full.
    Duration full_retry{};
    /// A spare segment is filled with zeros in chunks of this size, with a delay of `fill_pause`
    /// after each chunk.
    std::size_t fill_bytes = 0;
    Duration fill_pause{};
  };

  /// `on_change` is called when a job on the commit thread finishes, and when it is time to retry a
  /// write that failed on a full disk. It runs on the event loop, and never inside a call to this
  /// class.
  SegmentUpkeep(std::shared_ptr<LogWriter> writer, Worker& worker, Timers& timers,
                const Options& options, std::function<void()> on_change);

  /// Recycles the segments that contain nothing written after `position`. Keeps at most
  /// `spares_most` spare segments, and creates new ones if there are too few.
  void recycle(LogPosition position, std::size_t spares_most);
  /// Cancels the timers for retries and for filling spare segments. `on_change` is never called
  /// again. Call this when the log has failed.
  void stop();

  /// Updates the cached state of the segments. Call this when the commit thread finishes a job that
  /// another class submitted, such as a log write.
  void learn(const SegmentState& state) {
    state_ = state;
    if (state_.has_unfilled) fill_later();
  }
  /// Records that a write to the log failed because the disk is full, and starts the retry timer.
  /// Do not retry the write while waits_for_room() is true.
  void on_no_room(const Error& why);
  /// Clears the "disk full" state if there are enough spare segments again. Call this after a batch
  /// of log entries has been written or synced.
  void on_written();
  /// Makes a new spare segment if there are too few.
  void replenish();

  [[nodiscard]] bool waits_for_room() const { return waits_for_room_; }
  /// Returns the disk's error while the disk is too full for a new segment or a log write.
  /// Otherwise returns nullopt.
  [[nodiscard]] const std::optional<Error>& full() const { return full_; }
  [[nodiscard]] bool may_give_segments() const { return state_.may_give_segments; }
  [[nodiscard]] std::uint64_t log_bytes() const { return state_.log_bytes; }

 private:
  struct Job;

  void submit(const std::shared_ptr<Job>& job);
  void finish(const Job& job);
  void fill_later();
  void learn_room(const Result<void>& room, bool is_low);
  void fill();
  void retry();

  const std::shared_ptr<LogWriter> writer_;
  Worker& worker_;
  const Options options_;
  const std::function<void()> on_change_;
  SegmentState state_;  // the state of the segments after the commit thread's last job
  bool is_recycling_ = false;
  bool waits_for_room_ = false;
  std::optional<Error> full_;
  Alarm retry_timer_;
  Alarm fill_timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
