#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"
#include "storage/log/log_segments.h"
#include "storage/logged_value.h"
#include "storage/store.h"

namespace coterie {

/// Log appends that the event loop collects so that they can be written together.
struct LogBatch {
  Bytes bytes;  // space for the header, then the appends
  LogPosition first;
  LogPosition synced;  // how far the log was synced when the batch was written
  std::uint32_t appends = 0;
  std::size_t writes = 0;
  // Partitions that the appends change, in any order, with duplicates.
  std::vector<std::uint32_t> partitions;
  bool has_other_spaces = false;
  bool has_packed = false;
  std::vector<LoggedValue> large;
};

/// The end of a log, as found when the log was read at startup. A LogWriter appends from there.
struct LogEnd {
  std::uint64_t log_id = 0;
  std::uint64_t run = 0;          // a counter that increases each time the log is opened
  LogPosition last;               // position of the last append; new appends follow it
  std::uint64_t previous = 0;     // checksum of the last batch
  std::deque<LogSegment> live;    // segments with appends that the table may lack; oldest first
  std::deque<LogSegment> spares;  // segments whose content is not needed any more
  std::uint64_t next_number = 1;  // number for the file name of the next new segment
};

/// The size of the log and the state of its spare segments, as reported to the event loop.
struct SegmentState {
  /// True if fewer than LogWriter::reserve_segments spare segments are left, or if the disk had no
  /// room to write the log's end again. Callers should then write nothing but erasures.
  bool is_low = false;
  bool wants_spare = false;  // the log should make another spare segment
  /// True if the log has enough spares to go on without its current segments, even on a full disk.
  bool may_give_segments = false;
  bool has_unfilled = false;  // a spare segment has bytes that were never written
  std::uint64_t log_bytes = 0;
};

/// Writes batches into segments that are preallocated and used again. The methods block, so they
/// run on the commit thread, one at a time. There are two exceptions:
/// - LogStore::open() calls them on the loop, before the commit thread has work.
/// - The loop may call write() if fits() is true, because that only writes to the page cache.
///   Meanwhile the commit thread may be in any method except write().
class LogWriter {
 public:
  struct Options {
    std::string directory;
    std::size_t segment_bytes = 0;
  };
  /// The number of spare segments held in reserve, so that records can still be erased when the
  /// disk is full.
  static constexpr std::size_t reserve_segments = 1;
  /// The maximum number of spare segments, which are files kept ready for future log writes. Once
  /// all logged writes are in the table, the lower limit spares_at_rest applies.
  static constexpr std::size_t spares_most = 4;
  static constexpr std::size_t spares_at_rest = 2;
  /// The number of spares while the log takes mostly large values, so that its segments become
  /// value files. On a full disk, deletes need two segments that can take turns.
  static constexpr std::size_t spares_for_values = 3;

  LogWriter(FileSystem& files, Options options, LogEnd end);

  /// Starts writing after the log was opened: writes an empty batch to a new segment and syncs it.
  /// This batch prevents recovery from mistaking bytes left over from before the restart for new
  /// appends. Then recycles the segments that have no appends after `table`, the table's log
  /// position.
  ///
  /// If the disk is full, the start is deferred to the first write() that finds room.
  [[nodiscard]] Result<void> start(LogPosition table);

  /// Writes a batch to the log. Errors:
  /// - read_only: the disk has no room, and the caller may try the batch again. On a file system
  ///   that copies on write, this can happen even in a preallocated segment.
  /// - Any other error is final, because the content of the file is unknown.
  [[nodiscard]] Result<void> write(LogBatch& batch);
  /// True if the current segment has room for the batch. Must not be called during write().
  [[nodiscard]] bool fits(const LogBatch& batch) const;
  /// Makes all earlier writes durable, and returns the position of the last durable append. The
  /// event loop may keep writing during the call. Errors are permanent: once a sync has failed,
  /// every later one fails.
  [[nodiscard]] Result<LogPosition> sync();
  /// Returns the position of the last append that was written. The loop and the commit thread may
  /// call this.
  [[nodiscard]] LogPosition written() const { return written_; }
  /// Turns segments into spares if they hold no appends after `position`, unless they have become
  /// value files. Keeps at most `most` spares and removes the rest. All appends up to and including
  /// `position` must already be in the table. Errors: io.
  [[nodiscard]] Result<void> recycle(LogPosition position, std::size_t most = spares_most);
  /// Writes the log's end again, if start() had no room for that. Then makes new spare segments
  /// until there are reserve_segments of them. Errors: read_only, io.
  [[nodiscard]] Result<void> replenish();

  /// Writes up to `bytes` zeros to the never-written part of a spare segment, and syncs. If this
  /// fails, the segment is removed. Errors: read_only, io.
  [[nodiscard]] Result<void> fill(std::size_t bytes);

  [[nodiscard]] SegmentState state() const;
  /// Returns the random id that was assigned to the log when it was created.
  [[nodiscard]] std::uint64_t log_id() const { return log_id_; }

 private:
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> write_tail_again();
  [[nodiscard]] std::uint64_t room_for(const LogBatch& batch) const;
  [[nodiscard]] Result<void> write_at_end(LogBatch& batch, bool is_opening);
  [[nodiscard]] Result<LogSegment> take_first_segment();
  void place_large_values(LogBatch& batch);
  [[nodiscard]] bool is_reusable(const LogSegment& segment) const;
  [[nodiscard]] static bool wipe(LogSegment& segment);
  [[nodiscard]] bool wants_spare_for_values() const;
  [[nodiscard]] Result<void> recycle_full(std::size_t kept);
  [[nodiscard]] Result<void> remove(LogSegment& segment);
  [[nodiscard]] Result<void> drop_odd_spares();
  [[nodiscard]] Result<void> rotate(std::uint64_t room_bytes);
  [[nodiscard]] Result<LogSegment> take_segment(std::uint64_t size_bytes);
  [[nodiscard]] Result<LogSegment> create_segment(std::uint64_t size_bytes);

  FileSystem& files_;
  const Options options_;
  const std::uint64_t log_id_;
  const std::uint64_t run_;
  // Only the thread that is currently writing to the log may use the fields below.
  std::atomic<LogPosition> written_;
  LogPosition synced_;
  std::uint64_t previous_;
  std::uint64_t offset_ = 0;
  std::uint64_t large_bytes_ = 0;  // of the large values in the current segment
  std::atomic<bool> takes_large_values_ = false;
  bool has_begun_ = false;
  LogPosition table_;
  // Only the commit thread may use the fields below, except that the event loop may read current_
  // when it writes to the log itself. That is safe because only write() changes current_, and the
  // two threads never call write() at the same time.
  LogSegment current_;
  std::deque<LogSegment> full_;
  std::deque<LogSegment> spares_;
  std::uint64_t next_number_;
  std::optional<Error> sync_failure_;
};

}  // namespace coterie
