#include "storage/engine/checkpointer.h"

#include <utility>

#include "base/check.h"

namespace coterie {

Checkpointer::Checkpointer(Worker& worker, Timers& timers, const Options& options,
                           Handler on_progress)
    : worker_(worker),
      options_(options),
      on_progress_(std::move(on_progress)),
      retry_timer_(timers, [this]() {
        log_synced(synced_);
        on_progress_();
      }) {}

void Checkpointer::freeze(Frozen frozen) {
  check(!frozen_ || can_join(), "one checkpoint at a time");
  frozen_through_ = frozen.position;
  if (!frozen_) {
    frozen_ = std::make_shared<Frozen>(std::move(frozen));
    return;
  }
  frozen_->overlay.merge(frozen.overlay);
  frozen_->leaves.insert(frozen_->leaves.end(), frozen.leaves.begin(), frozen.leaves.end());
  for (auto& [partition, counts] : frozen.counts) frozen_->counts[partition] = std::move(counts);
}

bool Checkpointer::may_begin() const {
  return frozen_ && !in_flight_ && !retry_timer_.is_running() && !failure_;
}

void Checkpointer::log_synced(LogPosition synced) {
  synced_ = synced;
  if (!may_begin() || frozen_through_ > synced_) return;
  frozen_->position = frozen_through_;
  begin(false);
}

void Checkpointer::log_waits_for_room(LogPosition synced) {
  log_synced(synced);
  if (!may_begin()) return;
  frozen_->position = synced;
  begin(true);
}

void Checkpointer::begin(bool in_one_part) {
  in_flight_ = true;
  progress_ = 0;
  auto options = options_.parts;
  options.is_one_part = in_one_part;
  // A value may stay in the log only if it is synced there.
  auto logged = in_one_part ? std::vector<LoggedValue>() : options_.logged_values();
  submit(std::make_shared<CheckpointParts>(frozen_, options_.values, std::move(logged), options));
}

void Checkpointer::submit(std::shared_ptr<CheckpointParts> parts) {
  struct Job {
    std::shared_ptr<CheckpointParts> parts;
    Result<void> result;
    bool is_done = false;
  };
  auto job = std::make_shared<Job>(Job{.parts = std::move(parts), .result = {}});
  worker_.submit(
      [job]() {
        job->result = job->parts->commit_next();
        job->is_done = !job->result || job->parts->is_done();
        // Free the checkpoint's memory on the worker thread, so that the event loop is not delayed.
        if (job->is_done) job->parts.reset();
      },
      lifeline_.guard([this, job]() {
        if (job->is_done) return finish(job->result);
        progress_ = job->parts->progress();
        submit(std::move(job->parts));
        on_progress_();
      }));
}

void Checkpointer::finish(const Result<void>& result) {
  in_flight_ = false;
  if (result) {
    committed_ = frozen_->position;
    checkpoints_ += 1;
    full_.reset();
    // Free the checkpointed entries on the worker thread. There may be a hundred thousand of them,
    // so freeing them here would stall the event loop.
    worker_.submit([done = std::move(frozen_)]() mutable { done.reset(); }, []() {});
  } else if (result.error().code == ErrorCode::read_only) {
    full_ = result.error();
    retry_timer_.start(options_.full_retry);
  } else {
    failure_ = result.error();
  }
  on_progress_();
}

}  // namespace coterie
