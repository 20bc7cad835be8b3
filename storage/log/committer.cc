#include "storage/log/committer.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <utility>

namespace coterie {

/// A task for the commit thread, and its result. Only `covers` is accessed by two threads at the
/// same time.
struct Committer::Job {
  std::optional<LogBatch> batch;
  bool syncs = false;
  /// This job's sync covers the log at least up to this position. The value is UINT64_MAX until the
  /// sync starts, because the sync will cover whatever has been written by then.
  std::atomic<LogPosition> covers{LogPosition{UINT64_MAX}};

  Result<void> written;
  Result<LogPosition> synced;
  SegmentState segments;

  void run(LogWriter& writer) {
    if (batch) written = writer.write(*batch);
    if (written && syncs) sync(writer);
    segments = writer.state();
  }

  void sync(LogWriter& writer) {
    // Set `covers` to 0 first, so that the event loop does not rely on this sync while its position
    // is being read. Otherwise the loop could append data just after written() returns, still see
    // UINT64_MAX, and wrongly assume that this sync includes that data.
    covers = LogPosition{};
    covers = writer.written();
    synced = writer.sync();
  }
};

Committer::Committer(std::unique_ptr<LogWriter> writer, Worker& worker, const Clock& clock,
                     Timers& timers, const Options& options, LogPosition last,
                     std::function<void()> on_progress)
    : writer_(std::move(writer)),
      worker_(worker),
      clock_(clock),
      timers_(timers),
      options_(options),
      on_progress_(std::move(on_progress)),
      batches_(options.batches, last),
      slow_writes_(clock, options.slow_writes),
      segments_(writer_, worker, timers, options.segments,
                [this]() {
                  flush();
                  on_progress_();
                }),
      written_(last),
      synced_(last),
      sync_wanted_(last),
      gathering_timer_(timers, [this] {
        flush();
        on_progress_();
      }) {}

Committer::~Committer() {
  if (sync_timer_) timers_.cancel(*sync_timer_);
}

LogPosition Committer::add(std::span<const Write> writes, bool has_packed) {
  const auto position = batches_.add(writes, has_packed);
  start_sync_timer();
  if (batches_.is_full()) flush();
  return position;
}

void Committer::request_sync() {
  if (std::exchange(sync_wanted_, last()) != last()) gathering_.on_write();
}

/// Returns true if a running or queued sync will cover all written data that callers of
/// request_sync() are waiting for.
bool Committer::is_sync_coming() const {
  if (syncs_under_way_.empty()) return false;
  return syncs_under_way_.back()->covers.load() >= std::min(sync_wanted_, written_);
}

void Committer::flush() {
  if (failure_ || is_writing_) return;
  const bool is_held = options_.is_held();
  const auto may_write = [&]() {
    return !is_held && !segments_.waits_for_room() && !batches_.is_empty();
  };
  while (may_write() && writer_->fits(batches_.oldest()) && !options_.is_memory_short() &&
         !slow_writes_.is_slow()) {
    write_here();
    if (failure_) return;
  }
  if (may_write()) {
    write_there();
  } else if (wants_sync() && written_ > synced_ && !is_sync_coming()) {
    // Sync even while log writes are paused. The writes may be waiting for a checkpoint to free
    // space, and that checkpoint must wait for this sync.
    const Duration wait = gathering_.wait(clock_.now());
    wait == Duration::zero() ? sync_there() : gathering_timer_.start(wait);
  }
}

/// Writes the next batch on the loop's thread. The data only goes into the kernel's page cache,
/// which is quick, and no other thread has to be woken.
void Committer::write_here() {
  auto batch = batches_.take_oldest(synced_);
  const auto done = writer_->write(batch);
  slow_writes_.end();
  if (!done) return keep_unwritten(std::move(batch), done.error());
  note_written(batch);
  segments_.on_written();
}

void Committer::note_written(LogBatch& batch) {
  written_.value = batch.first.value + batch.appends - 1;
  batches_.reuse(std::move(batch.bytes));
  std::ranges::move(batch.large, std::back_inserter(large_));
}

std::vector<LoggedValue> Committer::large_values() const {
  if (!segments_.may_give_segments()) return {};
  return {large_.begin(), large_.end()};
}

/// Starts a timer that syncs the log every `interval_sync`, even if nobody asks for a sync. Once
/// everything is synced and a whole interval has passed without an append, the timer calls
/// note_sync() instead.
void Committer::start_sync_timer() {
  if (sync_timer_ || failure_) return;
  sync_timer_ = timers_.start(options_.interval_sync, [this, before = last()]() {
    sync_timer_.reset();
    if (synced_ == last() && before == last()) return note_sync();
    if (synced_ != last()) request_sync();
    start_sync_timer();
    flush();
  });
}

/// Writes an empty batch that records how far the log is synced. Recovery needs this position if
/// the last appends are unreadable. If those appends had been synced, the log is damaged. Otherwise
/// a crash may simply have truncated them.
void Committer::note_sync() {
  if (batches_.noted() == synced_ || failure_) return;
  // A write or sync is still running, so try again later. A sync that has already begun might miss
  // the batch that this function writes.
  if (is_busy()) return start_sync_timer();
  // This batch only records how far the log is synced, so drop it rather than start a new segment
  // for it.
  if (!writer_->fits(batches_.open())) return batches_.drop_newest();
  flush();
  sync_there();
}

void Committer::recycle(LogPosition position) {
  while (!large_.empty() && large_.front().position <= position) large_.pop_front();
  const bool is_at_rest = position == last();
  if (is_at_rest) batches_.free_buffer();
  segments_.recycle(position, is_at_rest ? LogWriter::spares_at_rest : LogWriter::spares_most);
}

/// Writes the next batch on the commit thread, so that the event loop does not block. This is
/// needed while the disk is slow or memory is short, and at the start of a new segment, when the
/// previous segment must be synced first.
void Committer::write_there() {
  is_writing_ = true;
  auto job = std::make_shared<Job>();
  job->batch = batches_.take_oldest(synced_);
  job->syncs = wants_sync();
  submit(job);
}

void Committer::sync_there() {
  gathering_timer_.cancel();
  if (is_sync_coming()) return;
  auto job = std::make_shared<Job>();
  job->syncs = true;
  syncs_under_way_.push_back(job);
  submit(job);
}

void Committer::submit(const std::shared_ptr<Job>& job) {
  worker_.submit([writer = writer_, job]() { job->run(*writer); },
                 lifeline_.guard([this, job]() { finish(*job); }));
}

void Committer::finish(Job& job) {
  segments_.learn(job.segments);
  if (job.batch) {
    is_writing_ = false;
  } else {
    syncs_under_way_.pop_front();
  }
  if (failure_) {
    // The log has already failed, so ignore the result of this job.
  } else if (job.batch && !job.written) {
    keep_unwritten(*std::move(job.batch), job.written.error());
  } else if (!job.synced) {
    fail_for_good(job.synced.error());
  } else {
    finish_written(job);
  }
  flush();
  on_progress_();
}

/// Handles a failed log write. If the disk was full, the batch is kept for a retry. After any other
/// error, the log accepts no more writes.
void Committer::keep_unwritten(LogBatch batch, const Error& why) {
  if (why.code != ErrorCode::read_only) return fail_for_good(why);
  batches_.put_back(std::move(batch));
  segments_.on_no_room(why);
}

void Committer::fail_for_good(const Error& why) {
  failure_ = why;
  batches_.clear();
  segments_.stop();
}

void Committer::finish_written(Job& job) {
  if (job.batch) note_written(*job.batch);
  if (job.syncs) {
    synced_ = std::max(synced_, *job.synced);
    syncs_ += 1;
  }
  segments_.on_written();
  // The commit thread makes a new spare segment in a separate job, so that the acknowledgement of
  // this batch need not wait for it.
  segments_.replenish();
}

}  // namespace coterie
