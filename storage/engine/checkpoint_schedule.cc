#include "storage/engine/checkpoint_schedule.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "storage/runs/run_limits.h"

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
  had_lagged_ = std::exchange(has_lagged_, false);
}

void CheckpointSchedule::fit_to_room(std::uint64_t table_free_bytes,
                                     std::uint64_t disk_free_bytes) {
  constexpr std::uint64_t least_bytes = 512U << 10;
  const auto of_log = std::max<std::uint64_t>(disk_free_bytes / 4, options_.segment_bytes / 4);
  most_bytes_ = std::min<std::uint64_t>(
      options_.overlay_bytes, std::max(least_bytes, std::min(table_free_bytes / 16, of_log)));
}

Backlog CheckpointSchedule::backlog(std::size_t unlogged_bytes) const {
  if (filled() >= static_cast<double>(limits::overlays_held) ||
      std::max(data_.overlay_bytes(), unlogged_bytes) >=
          limits::overlays_held * options_.overlay_bytes ||
      data_.overlay_records() >= limits::overlays_held * options_.overlay_records) {
    return Backlog::replicas_wait;
  }
  if (is_full() || unlogged_bytes >= options_.overlay_bytes) return Backlog::clients_wait;
  return holds_writers() ? Backlog::slowed : Backlog::none;
}

void CheckpointSchedule::end_turn() {
  held_writers_ = holds_writers();
  if (!checkpointer_.is_busy()) return;
  // After a lag, rests resume when a checkpoint ends with the next overlay under a quarter full.
  const double late = had_lagged_ ? limits::hurrying_overlay_part : 1;
  if (held_writers_ || filled() >= late) has_lagged_ = true;
}

double CheckpointSchedule::slack() const {
  if (!may_hold_ || is_short_of_room()) return 0;
  if (checkpointer_.frozen() == nullptr) return 1;
  if (has_lagged_ || had_lagged_) return 0;
  const double most = checkpointer_.checkpoints() < awaited_ ? limits::awaited_slack : 1;
  return std::clamp(1 - filled() / limits::hurrying_overlay_part, 0.0, most);
}

bool CheckpointSchedule::holds_writers() const {
  if (!may_hold_ || !checkpointer_.is_busy()) return false;
  const auto full = filled();
  return full < 1 && full >= (1 + checkpointer_.progress()) / 2;
}

}  // namespace coterie
