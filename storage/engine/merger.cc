#include "storage/engine/merger.h"

#include <memory>
#include <utility>

#include "storage/runs/run_limits.h"

namespace coterie {

Merger::Merger(const LogStoreParts& parts, const Compactor& compactor, Duration retry, Hooks hooks)
    : table_(parts.table),
      worker_(parts.checkpoint),
      compactor_(compactor),
      retry_(retry),
      hooks_(std::move(hooks)),
      pause_(parts.timers, [this] { look(); }),
      conversion_timer_(parts.timers, [this] { convert(); }) {}

void Merger::look() {
  if (is_busy_ || !table_.wants_step() || pause_.is_running() || lifeline_.is_cut()) return;
  is_busy_ = true;
  auto has_worked = std::make_shared<Result<bool>>();
  worker_.submit([&table = table_, has_worked] { *has_worked = table.step(); },
                 lifeline_.guard([this, has_worked] {
                   is_busy_ = false;
                   // The table can close a merged file only when the loop no longer reads it.
                   table_.end_read();
                   const bool had_trouble = !trouble_.empty();
                   trouble_ = *has_worked ? "" : has_worked->error().message;
                   const bool was_idle = !has_worked->value_or(true);
                   if (!*has_worked) pause_.start(retry_);
                   if (was_idle && table_.wants_step()) pause_.start(limits::merge_look_again);
                   look();
                   if (!was_idle || had_trouble) hooks_.on_step();
                 }));
}

void Merger::convert() {
  if (!table_.sizes().has_old_file) return;
  hooks_.compact();
  conversion_timer_.start(limits::conversion_retry);
}

void Merger::stop() {
  lifeline_.cut();
  pause_.cancel();
  conversion_timer_.cancel();
}

std::string Merger::trouble() const {
  const bool converts = conversion_timer_.is_running() && table_.sizes().has_old_file;
  return converts && trouble_.empty() ? compactor_.status().failure : trouble_;
}

}  // namespace coterie
