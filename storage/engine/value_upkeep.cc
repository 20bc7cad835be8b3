#include "storage/engine/value_upkeep.h"

#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "storage/runs/run_limits.h"

namespace coterie {

ValueUpkeep::Shared::Shared(const LogStoreParts& parts, const LogStoreOptions& options,
                            const DataKeys& keys)
    : files(parts.files, parts.table,
            {.directory = options.values_directory,
             .large_bytes = options.large_value_bytes,
             .file_bytes = options.segment_bytes,
             .partitions = options.partitions},
            Packer(keys, options.encryption.fill, options.large_value_bytes)),
      collector(parts.files, parts.table, files),
      resealer(parts.files, parts.table, files, keys, options.encryption) {}

ValueUpkeep::ValueUpkeep(const LogStoreParts& parts, const LogStoreOptions& options,
                         const DataKeys& keys, Hooks hooks)
    : parts_(parts),
      hooks_(std::move(hooks)),
      retry_(options.full_retry),
      file_bytes_(options.segment_bytes),
      is_encrypted_(!keys.by_number.empty()),
      shared_(std::make_shared<Shared>(parts, options, keys)),
      timer_(parts.timers, [this] { step(); }) {}

Result<void> ValueUpkeep::open(std::optional<ValueFiles::Note> new_format,
                               LogPosition earlier_writes) {
  earlier_writes_ = earlier_writes;
  if (auto opened = shared_->files.open(std::move(new_format)); !opened) return opened;
  if (auto opened = shared_->resealer.open(); !opened) return opened;
  phase_ = shared_->resealer.phase();
  wake();
  return {};
}

void ValueUpkeep::stop() {
  lifeline_.cut();
  timer_.cancel();
}

Encryption ValueUpkeep::encryption() const {
  if (!is_encrypted_) return Encryption::off;
  return phase_ == Resealer::Phase::done ? Encryption::on : Encryption::converting;
}

void ValueUpkeep::wake() {
  may_have_dead_ = dead_bytes() > 0;
  if (lifeline_.is_cut() || is_busy_) return;
  if (!may_have_dead_ && phase_ == Resealer::Phase::done) return;
  timer_.start(Duration::zero());
}

void ValueUpkeep::on_checkpoint() {
  checkpoints_ = {checkpoints_.back(), parts_.clock.now()};
  wake();
}

void ValueUpkeep::set_paused(bool is_paused) {
  if (is_planted("snapshot without values")) return;
  if (std::exchange(is_paused_, is_paused) && !is_paused) wake();
}

/// Runs `work` on the checkpoint thread, and `then` on the loop if the work has succeeded.
template <class T>
void ValueUpkeep::submit(std::function<Result<T>(Shared&)> work, std::function<void(T)> then) {
  is_busy_ = true;
  auto result = std::make_shared<Result<T>>();
  parts_.checkpoint.submit(
      [shared = shared_, work = std::move(work), result] { *result = work(*shared); },
      lifeline_.guard([this, then = std::move(then), result] {
        is_busy_ = false;
        trouble_ = *result ? "" : result->error().message;
        if (*result) {
          then(*std::move(*result));
        } else {
          if (result->error().code == ErrorCode::corrupt &&
              encryption() == Encryption::converting) {
            ++failed_reads_;
          }
          may_have_dead_ = dead_bytes() > 0;
          timer_.start(retry_);
        }
        hooks_.on_step();
      }));
}

void ValueUpkeep::step() {
  if (is_paused_ || hooks_.state() == StoreState::stopped) return;
  if (!may_have_dead_ && !looks_again_) return reseal();
  may_have_dead_ = looks_again_ = false;
  collect();
}

/// Returns how much of a file must be dead before the collector inspects it. Under heavy writes it
/// is cheaper to wait: one inspection replaces several, and one hole frees adjacent dead values.
value_ledger::Account::Dead ValueUpkeep::worth_collecting() const {
  using enum value_ledger::Account::Dead;
  if (hooks_.state() == StoreState::read_only) return some;
  const bool is_busy = parts_.clock.now() < checkpoints_.front() + limits::busy_checkpoints;
  const bool may_wait =
      is_busy && !was_full_ && phase_ == Resealer::Phase::done && hooks_.has_room(4 * live_bytes());
  return may_wait ? as_much_as_live : an_eighth_of_live;
}

void ValueUpkeep::collect() {
  was_full_ = was_full_ || hooks_.state() == StoreState::read_only;
  const auto worth = worth_collecting();
  const bool leaves_some = worth == value_ledger::Account::Dead::as_much_as_live;
  submit<ValueCollector::Inspection>(
      [worth](Shared& shared) { return shared.collector.inspect(worth); },
      [this, leaves_some](ValueCollector::Inspection inspection) {
        looks_again_ = leaves_some || inspection.waits_for_log || inspection.has_skipped;
        has_skipped_ = inspection.has_skipped;
        // A snapshot may refer to the former places of values that the inspection has moved.
        if (is_paused_) return;
        if (!inspection.finding) return reseal();
        hooks_.close_file(inspection.finding->file);
        submit<bool>(
            [finding = *std::move(inspection.finding)](Shared& shared) -> Result<bool> {
              if (auto done = shared.collector.reclaim(finding); !done) {
                return std::unexpected(std::move(done).error());
              }
              return true;
            },
            [this](bool) { wake(); });
      });
}

/// Returns true once a compaction that this function has begun is done. One that began earlier may
/// have copied old values.
bool ValueUpkeep::ensure_compaction() {
  const Compaction compaction = hooks_.compaction();
  using enum Compaction::State;
  if (compaction.state == waiting || compaction.state == running) return false;
  if (has_begun_compaction_ && compaction.state == done) {
    compaction_failure_.clear();
    return true;
  }
  if (std::exchange(has_begun_compaction_, false)) {
    compaction_failure_ = compaction.failure;
    compact_after_ = parts_.clock.now() + limits::reseal_compaction_retry;
  }
  if (parts_.clock.now() < compact_after_) return false;
  has_begun_compaction_ = true;
  hooks_.compact();
  return false;
}

void ValueUpkeep::reseal() {
  const bool is_due = phase_ != Resealer::Phase::done;
  // Old values hold their space until a whole file of them is rewritten.
  const bool has_room =
      is_due && hooks_.state() == StoreState::healthy && hooks_.has_room(2 * file_bytes_);
  if (is_due && !has_room && trouble_.empty()) {
    trouble_ = "the disk is too full";
    hooks_.on_step();
  }
  const bool may_go_on =
      has_room && hooks_.is_in_table(earlier_writes_) &&
      (phase_ != Resealer::Phase::compaction || (!has_skipped_ && ensure_compaction()));
  if (!may_go_on) {
    if (may_have_dead_) return timer_.start(Duration::zero());
    if (is_due || looks_again_) timer_.start(retry_);
    return;
  }
  submit<Resealer::Phase>(
      [](Shared& shared) -> Result<Resealer::Phase> {
        if (auto done = shared.resealer.step(); !done) {
          return std::unexpected(std::move(done).error());
        }
        return shared.resealer.phase();
      },
      [this](Resealer::Phase phase) {
        phase_ = phase;
        failed_reads_ = 0;
        may_have_dead_ = dead_bytes() > 0;
        timer_.start(limits::reseal_pause);
      });
}

}  // namespace coterie
