#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "storage/log/log_batches.h"
#include "storage/log/log_writer.h"
#include "storage/log/segment_upkeep.h"
#include "storage/log/slow_writes.h"
#include "storage/log/sync_gathering.h"
#include "storage/store.h"

namespace coterie {

/// The event loop's interface to the log. Collects appends in batches, and tracks how much of the
/// log has been written and synced. All methods must be called on the event loop.
///
/// The loop writes a batch itself if it can do so without blocking. A separate commit thread syncs
/// the log and starts new segments. If writes become slow, that thread also takes over all writes
/// for a while.
class Committer {
 public:
  struct Options {
    LogBatches::Options batches;
    SlowWrites::Options slow_writes;
    SegmentUpkeep::Options segments;
    Duration interval_sync{};
    /// Returns true while the machine is low on memory. The commit thread then does all log writes,
    /// because a write may block until the kernel has freed memory for the page cache.
    std::function<bool()> is_memory_short = [] { return false; };
    /// While this returns true, no batch is written to the log. New writes are then not
    /// acknowledged, so writers slow down.
    std::function<bool()> is_held = [] { return false; };
  };

  /// `last` is the position of the log's last append. `on_progress` is called when background work
  /// on the log, such as a write or a sync, has finished or failed. It runs on the event loop,
  /// never from within a method of this class.
  Committer(std::unique_ptr<LogWriter> writer, Worker& worker, const Clock& clock, Timers& timers,
            const Options& options, LogPosition last, std::function<void()> on_progress);
  ~Committer();
  Committer(const Committer&) = delete;
  Committer& operator=(const Committer&) = delete;

  /// Adds `writes` to the current log batch as one atomic group (an append), and returns the
  /// append's log position. A batch that is full may be written at once. For `has_packed`, see
  /// LogBatches::add().
  LogPosition add(std::span<const Write> writes, bool has_packed);
  /// Asks for a sync of everything added so far; see flush().
  void request_sync();
  /// Writes the pending batches, and starts a sync if request_sync() was called. If another sync is
  /// running, the new one is queued on the commit thread, and also covers anything written in the
  /// meantime. The sync of a busy log may wait a moment; see SyncGathering. Does not call
  /// `on_progress`, so check written() and failure() afterwards.
  void flush();
  /// Frees the log segments that have no appends after `position`. Call this once everything up to
  /// `position` has been checkpointed.
  void recycle(LogPosition position);
  /// Returns the places of the large values that are written but not checkpointed. Returns none if
  /// the log cannot do without their segments.
  [[nodiscard]] std::vector<LoggedValue> large_values() const;

  [[nodiscard]] LogPosition last() const { return batches_.last(); }
  [[nodiscard]] LogPosition written() const { return written_; }
  [[nodiscard]] LogPosition synced() const { return synced_; }
  /// Returns the error that permanently stopped the log, if any.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
  /// Returns the disk error if there is no room for a new segment, and nullopt otherwise. While the
  /// disk is full, callers should only erase data.
  [[nodiscard]] const std::optional<Error>& full() const { return segments_.full(); }
  /// True while a batch waits because the disk has no room for it.
  [[nodiscard]] bool waits_for_room() const { return segments_.waits_for_room(); }
  /// Returns the size of the batches whose write has not begun.
  [[nodiscard]] std::size_t waiting_bytes() const { return batches_.bytes(); }
  [[nodiscard]] std::uint64_t log_bytes() const { return segments_.log_bytes(); }
  [[nodiscard]] std::uint64_t log_id() const { return writer_->log_id(); }
  [[nodiscard]] std::uint64_t syncs() const { return syncs_; }
  /// True while the commit thread writes or syncs, or a sync waits for more appends.
  [[nodiscard]] bool is_busy() const {
    return is_writing_ || !syncs_under_way_.empty() || gathering_timer_.is_running();
  }

 private:
  struct Job;

  [[nodiscard]] bool wants_sync() const { return sync_wanted_ > synced_; }
  [[nodiscard]] bool is_sync_coming() const;
  void write_here();
  void write_there();
  void sync_there();
  void submit(const std::shared_ptr<Job>& job);
  void finish(Job& job);
  void keep_unwritten(LogBatch batch, const Error& why);
  void finish_written(Job& job);
  void fail_for_good(const Error& why);
  void start_sync_timer();
  void note_written(LogBatch& batch);
  void note_sync();

  const std::shared_ptr<LogWriter> writer_;
  Worker& worker_;
  const Clock& clock_;
  Timers& timers_;
  const Options options_;
  const std::function<void()> on_progress_;
  LogBatches batches_;
  std::deque<LoggedValue> large_;
  SlowWrites slow_writes_;
  SegmentUpkeep segments_;
  LogPosition written_;
  LogPosition synced_;
  LogPosition sync_wanted_;
  // True while the commit thread is writing to the log. The event loop must not write meanwhile.
  bool is_writing_ = false;
  std::deque<std::shared_ptr<Job>> syncs_under_way_;
  SyncGathering gathering_;
  Alarm gathering_timer_;
  std::optional<TimerId> sync_timer_;
  std::optional<Error> failure_;
  std::uint64_t syncs_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie
