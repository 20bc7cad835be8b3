#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/error.h"
#include "base/instant.h"
#include "storage/log_batches.h"
#include "storage/log_writer.h"
#include "storage/segment_upkeep.h"
#include "storage/slow_writes.h"
#include "storage/store.h"

namespace coterie {

/// The loop's side of the log. It collects appends in batches, and tracks how far the log is
/// written and synced. All methods are called on the loop.
///
/// The loop writes a batch itself if that does not block. The commit thread syncs and begins new
/// segments. After slow writes, that thread also takes over all writes for a while.
class Committer {
 public:
  struct Options {
    LogBatches::Options batches;
    SlowWrites::Options slow_writes;
    SegmentUpkeep::Options segments;
    Duration interval_sync{};
    /// True while the machine is short of memory. The commit thread then does all writes, because a
    /// write to a new page waits until the system has freed memory.
    std::function<bool()> is_memory_short = [] { return false; };
    /// While this returns true, no batch is written to the log. New writes are then not
    /// acknowledged, so writers slow down.
    std::function<bool()> is_held = [] { return false; };
  };

  /// `on_progress` is called on the loop, never from within a method of this class.
  Committer(std::unique_ptr<LogWriter> writer, Worker& worker, const Clock& clock, Timers& timers,
            const Options& options, LogPosition last, std::function<void()> on_progress);
  ~Committer();
  Committer(const Committer&) = delete;
  Committer& operator=(const Committer&) = delete;

  /// Adds one append to the current batch. A batch that is full may be written at once.
  LogPosition add(std::span<const Write> writes);
  /// Makes the next flush() begin a sync of everything added so far.
  void request_sync();
  /// Writes the waiting batches and begins the requested sync. If another sync is running, the new
  /// one waits on the commit thread, and also covers what is written meanwhile. flush() does not
  /// call `on_progress`, so check written() and failure() afterwards.
  void flush();
  /// Frees the log segments that have no appends after `position`, because the table holds
  /// everything through `position`.
  void recycle(LogPosition position);

  [[nodiscard]] LogPosition last() const { return batches_.last(); }
  [[nodiscard]] LogPosition written() const { return written_; }
  [[nodiscard]] LogPosition synced() const { return synced_; }
  /// The error that stopped the log for good, if there was one.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
  /// The disk's error while there is no room for a new segment, else nullopt. While it is set,
  /// callers should write nothing but erasures.
  [[nodiscard]] const std::optional<Error>& full() const { return segments_.full(); }
  /// True while a batch waits because the disk has no room for it.
  [[nodiscard]] bool waits_for_room() const { return segments_.waits_for_room(); }
  [[nodiscard]] std::uint64_t log_bytes() const { return segments_.log_bytes(); }
  [[nodiscard]] std::uint64_t log_id() const { return writer_->log_id(); }
  [[nodiscard]] std::uint64_t syncs() const { return syncs_; }
  /// True while the commit thread writes or syncs.
  [[nodiscard]] bool is_busy() const { return is_writing_ || !syncs_under_way_.empty(); }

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
  Timers& timers_;
  const Options options_;
  const std::function<void()> on_progress_;
  LogBatches batches_;
  SlowWrites slow_writes_;
  SegmentUpkeep segments_;
  LogPosition written_;
  LogPosition synced_;
  LogPosition sync_wanted_;
  // True while the commit thread writes; the loop must not write then.
  bool is_writing_ = false;
  std::deque<std::shared_ptr<Job>> syncs_under_way_;
  std::optional<TimerId> sync_timer_;
  std::optional<Error> failure_;
  std::uint64_t syncs_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie
