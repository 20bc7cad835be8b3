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

void CheckpointSchedule::fit_to_room(std::uint64_t table_free_bytes,
                                     std::uint64_t disk_free_bytes) {
  constexpr std::uint64_t least_bytes = 512U << 10;
  const auto of_log = std::max<std::uint64_t>(disk_free_bytes / 4, options_.segment_bytes / 4);
  most_bytes_ = std::min<std::uint64_t>(
      options_.overlay_bytes, std::max(least_bytes, std::min(table_free_bytes / 16, of_log)));
}

Backlog CheckpointSchedule::backlog() const {
  if (filled() >= static_cast<double>(limits::overlays_held) ||
      data_.overlay_bytes() >= limits::overlays_held * options_.overlay_bytes ||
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
