#include "storage/log/segment_upkeep.h"

#include <utility>

namespace coterie {

/// Work for the commit thread, and its result. Only one thread at a time uses a job.
struct SegmentUpkeep::Job {
  bool recycles = false;
  // Segments that end at or before this log position are freed for reuse. If it is 0, none are
  // freed.
  LogPosition recycle;
  std::size_t spares_most = LogWriter::spares_most;
  std::size_t fill_bytes = 0;

  Result<void> room;
  SegmentState state;

  void run(LogWriter& writer) {
    if (recycles) room = writer.recycle(recycle, spares_most);
    if (recycles && room) room = writer.replenish();
    if (fill_bytes > 0) room = writer.fill(fill_bytes);
    state = writer.state();
  }
};

SegmentUpkeep::SegmentUpkeep(std::shared_ptr<LogWriter> writer, Worker& worker, Timers& timers,
                             const Options& options, std::function<void()> on_change)
    : writer_(std::move(writer)),
      worker_(worker),
      options_(options),
      on_change_(std::move(on_change)),
      state_(writer_->state()),
      retry_timer_(timers, [this]() { retry(); }),
      fill_timer_(timers, [this]() { fill(); }) {
  if (state_.is_low) learn_room({}, true);
  if (state_.has_unfilled) fill_later();
}

void SegmentUpkeep::stop() {
  lifeline_.cut();
  retry_timer_.cancel();
  fill_timer_.cancel();
}

void SegmentUpkeep::recycle(LogPosition position, std::size_t spares_most) {
  auto job = std::make_shared<Job>();
  job->recycles = true;
  job->recycle = position;
  job->spares_most = spares_most;
  is_recycling_ = true;
  submit(job);
}

void SegmentUpkeep::replenish() {
  if (state_.wants_spare && !is_recycling_ && !retry_timer_.is_running())
    recycle({}, LogWriter::spares_most);
}

void SegmentUpkeep::submit(const std::shared_ptr<Job>& job) {
  worker_.submit([writer = writer_, job]() { job->run(*writer); },
                 lifeline_.guard([this, job]() { finish(*job); }));
}

void SegmentUpkeep::finish(const Job& job) {
  if (job.recycles) is_recycling_ = false;
  if (job.recycles || !job.room) learn_room(job.room, job.state.is_low);
  learn(job.state);
  on_change_();
}

/// Fills new spare segments with zeros, in small chunks, so that log syncs are only delayed
/// briefly.
void SegmentUpkeep::fill_later() {
  if (!lifeline_.is_cut()) fill_timer_.start(options_.fill_pause);
}

void SegmentUpkeep::fill() {
  auto job = std::make_shared<Job>();
  job->fill_bytes = options_.fill_bytes;
  submit(job);
}

void SegmentUpkeep::on_no_room(const Error& why) {
  waits_for_room_ = true;
  learn_room(std::unexpected(why), true);
}

void SegmentUpkeep::on_written() {
  if (full_ && !state_.is_low) learn_room({}, false);
}

void SegmentUpkeep::learn_room(const Result<void>& room, bool is_low) {
  if (is_low) {
    full_ =
        room ? Error{.code = ErrorCode::read_only, .message = "no room for the log"} : room.error();
    retry_timer_.start(options_.full_retry);
    return;
  }
  // The disk has room again. But if a batch of writes was waiting for room, the log counts as full
  // until that batch has been written.
  if (!std::exchange(waits_for_room_, false)) full_.reset();
  retry_timer_.cancel();
}

void SegmentUpkeep::retry() {
  if (std::exchange(waits_for_room_, false)) {
    on_change_();
  } else {
    recycle({}, LogWriter::spares_most);
  }
}

}  // namespace coterie
