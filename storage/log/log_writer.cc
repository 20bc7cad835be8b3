#include "storage/log/log_writer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/planted.h"
#include "storage/log/log_format.h"

namespace coterie {

namespace {

/// If the disk has no room for a full segment at startup, the log creates a smaller one: the usual
/// segment size divided by this number.
constexpr std::uint64_t small_part = 64;

/// The maximum size of a partition number encoded as a varint.
constexpr std::size_t partition_bytes_most = 5;

/// The size of a page in the kernel's page cache.
constexpr std::uint64_t page_bytes = 4096;

std::uint64_t page_end(std::uint64_t offset) {
  return (offset + page_bytes - 1) / page_bytes * page_bytes;
}

void sort_partitions(LogBatch& batch) {
  std::sort(batch.partitions.begin(), batch.partitions.end());
  const auto end = std::unique(batch.partitions.begin(), batch.partitions.end());
  batch.partitions.erase(end, batch.partitions.end());
}

}  // namespace

LogWriter::LogWriter(FileSystem& files, Options options, LogEnd end)
    : files_(files),
      options_(std::move(options)),
      log_id_(end.log_id),
      run_(end.run),
      written_(end.last),
      synced_(end.last),
      previous_(end.previous),
      full_(std::move(end.live)),
      spares_(std::move(end.spares)),
      next_number_(end.next_number) {}

Result<void> LogWriter::start(LogPosition table) {
  table_ = table;
  // Overwriting usually works even where the disk has no room for begin().
  auto begun = write_tail_again();
  if (begun || begun.error().code == ErrorCode::read_only) begun = begin();
  if (begun) begun = replenish();
  // Open the store even if the disk is full, because its data can still be read.
  if (!begun && begun.error().code != ErrorCode::read_only) return begun;
  return {};
}

Result<void> LogWriter::begin() {
  auto segment = take_first_segment();
  if (!segment) return std::unexpected(std::move(segment).error());
  current_ = std::move(*segment);
  LogBatch opening;
  opening.bytes.assign(log_format::header_bytes, '\0');
  opening.first = LogPosition{written().value + 1};
  auto opened = write_tail_again();
  if (opened) opened = write_at_end(opening, true);
  if (!opened) {
    spares_.push_front(std::exchange(current_, {}));
    return opened;
  }
  has_begun_ = true;
  if (auto done = sync(); !done) return std::unexpected(std::move(done).error());
  return recycle(table_);
}

/// After a failed sync, the kernel may keep pages that are not on the disk, and call them clean.
/// A further sync would skip them, and a power loss would then cut off all later batches.
Result<void> LogWriter::write_tail_again() {
  for (LogSegment& segment : full_) {
    if (segment.tail.empty()) continue;
    for (const auto& [offset, bytes] : segment.tail) {
      if (auto done = segment.file->write_at(offset, bytes); !done) return done;
    }
    if (auto done = segment.file->sync(); !done) return done;
    segment.tail.clear();
  }
  return {};
}

/// Returns the first segment for this run. It avoids reusing the previous run's last segment unless
/// the disk is full. A crash while overwriting that segment would leave a log that ends before the
/// last checkpoint. The node would then wrongly conclude that someone had restored an old log.
Result<LogSegment> LogWriter::take_first_segment() {
  if (auto done = recycle_full(1); !done) return std::unexpected(std::move(done).error());
  if (auto done = drop_odd_spares(); !done) return std::unexpected(std::move(done).error());
  auto segment = take_segment(options_.segment_bytes);
  if (segment || segment.error().code != ErrorCode::read_only) return segment;
  // The disk has no room for a new segment. So also recycle the previous run's last segment, if its
  // data is in the table. Removing a value file's second name would free nothing.
  const bool is_value_file = !full_.empty() && full_.back().file->names().value_or(0) > 1;
  if (auto done = recycle_full(is_value_file ? 1 : 0); !done)
    return std::unexpected(std::move(done).error());
  segment = take_segment(options_.segment_bytes);
  if (segment || segment.error().code != ErrorCode::read_only) return segment;
  if (full_.size() > 1 && full_.back().last == full_[full_.size() - 2].last) {
    // The previous run appended nothing to this segment, so reusing it loses no data.
    auto unused = std::move(full_.back());
    full_.pop_back();
    previous_ = unused.chained_to;
    // If the wipe fails, it is tried again when the segment is recycled.
    (void)wipe(unused);
    return unused;
  }
  return create_segment(options_.segment_bytes / small_part);
}

/// Returns an upper bound on the batch's size in the log.
std::uint64_t LogWriter::room_for(const LogBatch& batch) const {
  return batch.bytes.size() + batch.partitions.size() * partition_bytes_most +
         log_format::alignment;
}

bool LogWriter::fits(const LogBatch& batch) const {
  return offset_ + room_for(batch) <= current_.size_bytes;
}

Result<void> LogWriter::write(LogBatch& batch) {
  if (!has_begun_) {
    if (auto done = begin(); !done) return done;
  }
  sort_partitions(batch);
  if (!fits(batch)) {
    if (auto done = rotate(room_for(batch)); !done) return done;
  }
  return write_at_end(batch, false);
}

Result<void> LogWriter::write_at_end(LogBatch& batch, bool is_opening) {
  synced_ = std::max(synced_, batch.synced);
  log_format::Header header{
      .version = batch.has_packed ? log_format::version : log_format::plain_version,
      .is_opening = is_opening,
      .has_other_spaces = batch.has_other_spaces,
      .log_id = log_id_,
      .run = run_,
      .first = batch.first,
      .appends = batch.appends,
      .synced = synced_,
      .previous = previous_};
  check(batch.first.value == written().value + 1, "batches are written in order");
  const std::size_t unfinished = batch.bytes.size();
  log_format::finish_batch(batch.bytes, header, batch.partitions);
  const std::uint64_t end = offset_ + batch.bytes.size();
  // Write whole pages. If only a part of a page is written, the kernel may first read the rest from
  // the disk. The padding would hide the planted bug, which replays old batches of a reused
  // segment.
  if (end > page_end(offset_) && !is_planted("old batch")) {
    batch.bytes.resize(std::min(page_end(end), current_.size_bytes) - offset_);
  }
  if (auto done = current_.file->write_at(offset_, batch.bytes); !done) {
    // The batch may have been partly written. That is safe: log replay ignores an incomplete batch,
    // and the next attempt overwrites it.
    batch.bytes.resize(unfinished);
    const bool is_full = done.error().code == ErrorCode::read_only;
    return fail(is_full ? ErrorCode::read_only : ErrorCode::io,
                "writing " + current_.name + ": " + done.error().message);
  }
  place_large_values(batch);
  offset_ = end;
  if (offset_ >= current_.size_bytes / 16) takes_large_values_ = large_bytes_ >= offset_ / 4;
  written_ = header.last();
  previous_ = header.checksum;
  return {};
}

/// Completes the places of a batch that has just been written at `offset_`.
void LogWriter::place_large_values(LogBatch& batch) {
  for (LoggedValue& value : batch.large) {
    value.offset += offset_;
    value.segment = options_.directory + "/" + current_.name;
    value.segment_bytes = current_.size_bytes;
    large_bytes_ += value.size;
  }
}

Result<LogPosition> LogWriter::sync() {
  const auto through = written();
  if (sync_failure_) return std::unexpected(*sync_failure_);
  // There is nothing to sync: this process has written nothing yet, and older data was synced when
  // the log was opened.
  if (!has_begun_) return through;
  if (is_planted("no fdatasync")) return through;
  if (auto done = current_.file->sync(); !done) {
    sync_failure_ = Error{.code = ErrorCode::io,
                          .message = "syncing " + current_.name + ": " + done.error().message};
    return std::unexpected(*sync_failure_);
  }
  return through;
}

Result<void> LogWriter::rotate(std::uint64_t room_bytes) {
  auto next = take_segment(std::max<std::uint64_t>(options_.segment_bytes, room_bytes));
  if (!next) return std::unexpected(std::move(next).error());
  // Sync the old segment first. Otherwise a power loss could destroy its end while the next segment
  // survives, leaving a gap in the log.
  auto synced = sync();
  if (!synced) return std::unexpected(std::move(synced).error());
  synced_ = *synced;
  current_.last = *synced;
  current_.unfilled_bytes = 0;
  full_.push_back(std::exchange(current_, std::move(*next)));
  offset_ = 0;
  large_bytes_ = 0;
  return {};
}

Result<LogSegment> LogWriter::take_segment(std::uint64_t size_bytes) {
  if (spares_.empty() || size_bytes > options_.segment_bytes) return create_segment(size_bytes);
  auto spare = std::move(spares_.front());
  spares_.pop_front();
  return spare;
}

Result<LogSegment> LogWriter::create_segment(std::uint64_t size_bytes) {
  LogSegment segment{
      .name = segment_name(next_number_), .size_bytes = size_bytes, .unfilled_bytes = size_bytes};
  const auto path = options_.directory + "/" + segment.name;
  const auto prepare = [&]() -> Result<void> {
    auto file = files_.open(path, FileSystem::Mode::create);
    if (!file) return std::unexpected(std::move(file).error());
    segment.file = std::move(*file);
    if (auto done = segment.file->preallocate(size_bytes); !done) return done;
    if (auto done = segment.file->sync(); !done) return done;
    return files_.sync_directory(options_.directory);
  };
  next_number_ += 1;
  if (auto done = prepare(); !done) {
    segment.file.reset();
    // If the file cannot be removed now, it is removed when the node restarts.
    [[maybe_unused]] const auto removed = files_.remove(path);
    return fail(done.error().code,
                "cannot create log segment " + path + ": " + done.error().message);
  }
  return segment;
}

/// A segment with a second name has become a value file, so it must not be overwritten.
bool LogWriter::is_reusable(const LogSegment& segment) const {
  if (segment.size_bytes != options_.segment_bytes) return false;
  if (is_planted("reused values")) return true;
  return segment.file->names().value_or(0) == 1;
}

/// Overwrites an outdated segment with zeros. Returns false if that fails. Removing the segment
/// would be simpler, but a full disk may have no room for a new one.
bool LogWriter::wipe(LogSegment& segment) {
  segment.tail.clear();
  if (!segment.is_outdated) return true;
  const bool is_wiped =
      segment.file->write_at(0, Bytes(segment.size_bytes, '\0')) && segment.file->sync();
  segment.is_outdated = !is_wiped;
  return is_wiped;
}

/// Recycles full segments whose data has all been checkpointed, but keeps at least `kept` full
/// segments.
Result<void> LogWriter::recycle_full(std::size_t kept) {
  while (full_.size() > kept && full_.front().last <= table_) {
    const bool is_reused = is_reusable(full_.front());
    // If the only later segment lost its first batch in a power loss, the log would seem to end
    // before the table.
    if ((!is_reused || full_.front().is_outdated) && full_.size() == 1) {
      if (auto synced = sync(); !synced) return std::unexpected(std::move(synced).error());
    }
    auto segment = std::move(full_.front());
    full_.pop_front();
    if (is_reused && wipe(segment)) {
      // Prefer this segment to spares that were never used, because overwriting a file's blocks is
      // faster than writing them for the first time.
      spares_.push_front(std::move(segment));
    } else if (auto done = remove(segment); !done) {
      return done;
    }
  }
  return {};
}

Result<void> LogWriter::recycle(LogPosition position, std::size_t most) {
  table_ = std::max(table_, position);
  if (auto done = recycle_full(has_begun_ ? 0 : 1); !done) return done;
  if (takes_large_values_) most = std::max(most, spares_for_values);
  while (spares_.size() > most) {
    auto segment = std::move(spares_.back());
    spares_.pop_back();
    if (auto done = remove(segment); !done) return done;
  }
  return {};
}

Result<void> LogWriter::remove(LogSegment& segment) {
  segment.file.reset();
  return files_.remove(options_.directory + "/" + segment.name);
}

/// Removes spare segments that exceed the limit spares_most or cannot be reused. A wrong size can
/// be left over from a crash during segment creation, a changed setting, or an oversized batch.
Result<void> LogWriter::drop_odd_spares() {
  std::deque<LogSegment> kept;
  for (auto& spare : spares_) {
    if (is_reusable(spare) && kept.size() < spares_most && wipe(spare)) {
      kept.push_back(std::move(spare));
      continue;
    }
    if (auto done = remove(spare); !done) return done;
  }
  spares_ = std::move(kept);
  return {};
}

Result<void> LogWriter::replenish() {
  if (auto done = write_tail_again(); !done) return done;
  while (spares_.size() < reserve_segments) {
    // A spare must not take the last bytes, because deleting a bucket needs a small file.
    const std::uint64_t needed_bytes = options_.segment_bytes + options_.segment_bytes / 8;
    if (files_.free_bytes().value_or(UINT64_MAX) < needed_bytes) {
      return fail(ErrorCode::read_only, "there is no room for another log segment");
    }
    auto created = create_segment(options_.segment_bytes);
    if (!created) return std::unexpected(std::move(created).error());
    spares_.push_back(std::move(*created));
  }
  while (wants_spare_for_values()) {
    auto created = create_segment(options_.segment_bytes);
    if (!created) break;
    spares_.push_back(std::move(*created));
  }
  return {};
}

bool LogWriter::wants_spare_for_values() const {
  return takes_large_values_ && spares_.size() < spares_for_values &&
         files_.free_bytes().value_or(0) >= 4 * options_.segment_bytes;
}

Result<void> LogWriter::fill(std::size_t bytes) {
  const auto spare = std::ranges::find_if(spares_, &LogSegment::unfilled_bytes);
  if (spare == spares_.end()) return {};
  const auto size = std::min<std::uint64_t>(bytes, spare->unfilled_bytes);
  auto done = spare->file->write_at(spare->size_bytes - spare->unfilled_bytes, Bytes(size, '\0'));
  if (done) done = spare->file->sync();
  spare->unfilled_bytes -= size;
  if (done) return {};
  auto broken = std::move(*spare);
  spares_.erase(spare);
  // If the file cannot be removed now, it is removed when the node restarts.
  [[maybe_unused]] const auto removed = remove(broken);
  return fail(done.error().code,
              "cannot write zeros to log segment " + broken.name + ": " + done.error().message);
}

SegmentState LogWriter::state() const {
  const bool has_unwritten_tail =
      std::ranges::any_of(full_, [](const LogSegment& segment) { return !segment.tail.empty(); });
  SegmentState state{.is_low = spares_.size() < reserve_segments || has_unwritten_tail,
                     .wants_spare = spares_.size() < reserve_segments || wants_spare_for_values(),
                     .may_give_segments = spares_.size() >= spares_for_values - 1,
                     // Zeros in a segment that is used only once would double the bytes written.
                     .has_unfilled = !takes_large_values_ &&
                                     std::ranges::any_of(spares_, &LogSegment::unfilled_bytes),
                     .log_bytes = current_.size_bytes};
  for (const auto& segment : full_) state.log_bytes += segment.size_bytes;
  for (const auto& segment : spares_) state.log_bytes += segment.size_bytes;
  return state;
}

}  // namespace coterie
