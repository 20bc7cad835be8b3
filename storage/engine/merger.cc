#include "storage/engine/merger.h"

#include <memory>
#include <utility>

#include "storage/runs/run_limits.h"

namespace coterie {
namespace {

std::unexpected<Error> compaction_cancelled() {
  return fail(ErrorCode::closed, "the compaction was cancelled");
}

}  // namespace

Compactor::Compactor(Parts parts)
    : parts_(std::move(parts)), timer_(parts_.timers, [this] {
        if (status_.state == Compaction::State::running) return submit_step();
        try_to_begin();
      }) {}

Compactor::~Compactor() {
  if (status_.state == Compaction::State::running) *turn_ = false;
}

void Compactor::start(const CompactionTurn& turn) {
  turn_ = turn;
  is_cancelled_ = false;
  status_ = {.state = Compaction::State::waiting, .bytes_before = parts_.table.sizes().file_bytes};
  timer_.start(Duration::zero());
}

bool Compactor::cancel() {
  if (!is_under_way()) return false;
  is_cancelled_ = true;
  return true;
}

void Compactor::try_to_begin() {
  if (is_cancelled_) return end(compaction_cancelled());
  if (!parts_.is_table_current() || turn_->exchange(true)) {
    return timer_.start(limits::merge_look_again);
  }
  status_ = {.state = Compaction::State::running, .bytes_before = parts_.table.sizes().file_bytes};
  submit_step();
}

void Compactor::submit_step() {
  auto result = std::make_shared<Result<double>>(compaction_cancelled());
  parts_.checkpoint.submit(
      [&table = parts_.table, result, is_cancelled = is_cancelled_] {
        if (is_cancelled) return table.cancel_compaction();
        *result = table.compact_step();
      },
      lifeline_.guard([this, result] {
        // The table can close its old files only when the loop no longer reads them.
        parts_.table.end_read();
        if (!*result || **result >= 1) return end(*result);
        const bool stands_still = std::exchange(status_.progress, **result) == **result;
        // The last step waits until no snapshot has the old files.
        if (stands_still && parts_.has_snapshots()) return timer_.start(limits::merge_look_again);
        submit_step();
      }));
}

void Compactor::end(const Result<double>& result) {
  if (status_.state == Compaction::State::running) *turn_ = false;
  status_.bytes_after = parts_.table.sizes().file_bytes;
  status_.state = result ? Compaction::State::done : Compaction::State::failed;
  if (result) {
    status_.progress = 1;
  } else {
    status_.failure = result.error().message;
  }
  parts_.on_end();
}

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
