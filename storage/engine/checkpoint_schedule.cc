#include "storage/engine/checkpoint_schedule.h"

#include <utility>

#include "base/limits.h"

namespace coterie {

CheckpointSchedule::CheckpointSchedule(const ShardData& data, const Checkpointer& checkpointer,
                                       Timers& timers, const Options& options,
                                       std::function<void()> on_age)
    : data_(data),
      checkpointer_(checkpointer),
      options_(options),
      age_timer_(timers, [this, on_age = std::move(on_age)]() {
        is_overdue_ = true;
        on_age();
      }) {}

void CheckpointSchedule::on_freeze() {
  age_timer_.cancel();
  is_overdue_ = false;
}

Backlog CheckpointSchedule::backlog() const {
  if (data_.overlay_bytes() >= limits::overlays_held * options_.overlay_bytes ||
      data_.overlay_records() >= limits::overlays_held * options_.overlay_records) {
    return Backlog::replicas_wait;
  }
  if (is_full()) return Backlog::clients_wait;
  return holds_writers() ? Backlog::slowed : Backlog::none;
}

bool CheckpointSchedule::holds_writers() const {
  if (!may_hold_ || !checkpointer_.is_busy()) return false;
  const auto full = filled();
  return full < 1 && full >= (1 + checkpointer_.progress()) / 2;
}

}  // namespace coterie
