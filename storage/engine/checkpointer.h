#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "storage/engine/checkpoint_parts.h"
#include "storage/table/table.h"

namespace coterie {

/// Performs checkpoints: commits a frozen (read-only) overlay to the table on the checkpoint
/// thread. Call all methods on the shard's event loop.
class Checkpointer {
 public:
  /// Called on the loop when one of a checkpoint's commits has succeeded or failed, but never from
  /// within a method of this class.
  using Handler = std::function<void()>;

  struct Options {
    Duration full_retry{};
    CheckpointParts::Options parts;
    std::shared_ptr<ValueFiles> values;
    /// See Committer::large_values().
    std::function<std::vector<LoggedValue>()> logged_values;
  };
  Checkpointer(Worker& worker, Timers& timers, const Options& options, Handler on_progress);

  /// Takes ownership of the data for the next checkpoint. Until the data is in the table, reads
  /// find it in frozen(). Call this only if frozen() is null or can_join() is true.
  ///
  /// If can_join() is true, the previous checkpoint's data did not fit in the table. The new data
  /// is then merged into it, because deletions in the new data may free enough space.
  void freeze(Frozen frozen);
  /// Notes that the log is synced through `synced`. The checkpoint's commit to the table begins
  /// once all of its data is synced.
  void log_synced(LogPosition synced);
  /// Starts the checkpoint's commit at once, because that may free log segments. Call this when the
  /// log has no room for its next batch. `synced` is how far the log is synced.
  ///
  /// Some of the checkpoint's data is not in the log yet, so everything is committed in one
  /// part. Otherwise a crash between two parts could leave half of an append in the
  /// table.
  ///
  /// The table stores `synced` as its log position, although it also holds later appends. A replay
  /// may apply those a second time, which changes nothing.
  void log_waits_for_room(LogPosition synced);

  [[nodiscard]] const Overlay* frozen() const { return frozen_ ? &frozen_->overlay : nullptr; }
  /// Returns the fraction of the checkpoint's data that is already in the table, from 0 to 1.
  [[nodiscard]] double progress() const { return progress_; }
  /// True if new data may be merged into the current checkpoint. This is the case while the
  /// checkpointer waits to retry a commit that failed because the disk or the table was full.
  [[nodiscard]] bool can_join() const { return retry_timer_.is_running(); }
  [[nodiscard]] bool is_busy() const { return in_flight_; }
  [[nodiscard]] const std::optional<Error>& full() const { return full_; }
  /// Returns the error that stopped checkpointing, if any.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
  /// Returns the log position up to which this run's checkpoints have moved the data to the table.
  /// 0 if no checkpoint has finished.
  [[nodiscard]] LogPosition committed() const { return committed_; }
  [[nodiscard]] std::uint64_t checkpoints() const { return checkpoints_; }

 private:
  [[nodiscard]] bool may_begin() const;
  void begin(bool in_one_part);
  void submit(std::shared_ptr<CheckpointParts> parts);
  void finish(const Result<void>& result);

  Worker& worker_;
  const Options options_;
  const Handler on_progress_;
  std::shared_ptr<Frozen> frozen_;
  LogPosition frozen_through_;  // the position of the last append in frozen_
  double progress_ = 0;
  bool in_flight_ = false;
  Alarm retry_timer_;
  std::optional<Error> full_;
  std::optional<Error> failure_;
  LogPosition synced_;
  LogPosition committed_;
  std::uint64_t checkpoints_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie
