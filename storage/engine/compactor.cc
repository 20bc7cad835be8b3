#include "storage/engine/compactor.h"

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

}  // namespace coterie
