#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "storage/engine/log_store_options.h"
#include "storage/values/resealer.h"
#include "storage/values/value_collector.h"
#include "storage/values/value_files.h"

namespace coterie {

/// Runs the background work on values, one step at a time, on the checkpoint thread: it collects
/// dead space, and encrypts old data after a change of the key. Call all methods on the event loop.
class ValueUpkeep {
 public:
  /// What the upkeep needs from its store.
  struct Hooks {
    std::function<StoreState()> state;
    /// Returns true if the store would still take writes with this much less room.
    std::function<bool(std::uint64_t bytes)> has_room;
    /// Returns true once the table has the log through this position.
    std::function<bool(LogPosition)> is_in_table;
    std::function<void(std::uint64_t file)> close_file;
    std::function<Compaction()> compaction;
    std::function<void()> compact;
    std::function<void()> on_step;
  };

  ValueUpkeep(const LogStoreParts& parts, const LogStoreOptions& options, const DataKeys& keys,
              Hooks hooks);
  ~ValueUpkeep() { stop(); }
  ValueUpkeep(const ValueUpkeep&) = delete;
  ValueUpkeep& operator=(const ValueUpkeep&) = delete;

  /// The checkpoint thread may hold this pointer longer than the store lives.
  [[nodiscard]] std::shared_ptr<ValueFiles> files() const { return {shared_, &shared_->files}; }
  /// Reads what earlier runs have left. Their log ends at `earlier_writes`. For `new_format`, see
  /// ValueFiles::open().
  [[nodiscard]] Result<void> open(std::optional<ValueFiles::Note> new_format,
                                  LogPosition earlier_writes);
  /// Call this when values may have died.
  void wake();
  /// Like wake(), at the end of a checkpoint.
  void on_checkpoint();
  /// While the upkeep is paused, no value leaves its file.
  void set_paused(bool is_paused);
  void stop();
  /// True while a job is on the checkpoint thread, or waits for it.
  [[nodiscard]] bool is_busy() const { return is_busy_; }

  [[nodiscard]] bool is_idle() const { return !is_busy_ && !may_have_dead_; }
  [[nodiscard]] std::uint64_t live_bytes() const { return shared_->files.live_bytes(); }
  [[nodiscard]] std::uint64_t dead_bytes() const { return shared_->files.dead_bytes(); }
  [[nodiscard]] Encryption encryption() const;
  /// Returns why the last step has failed, or an empty string.
  [[nodiscard]] const std::string& trouble() const {
    return trouble_.empty() ? compaction_failure_ : trouble_;
  }
  /// Returns how often in a row the encryption of old values has met an unreadable record.
  [[nodiscard]] std::uint64_t failed_reads() const { return failed_reads_; }

 private:
  struct Shared {
    Shared(const LogStoreParts& parts, const LogStoreOptions& options, const DataKeys& keys);

    ValueFiles files;
    ValueCollector collector;
    Resealer resealer;
  };

  template <class T>
  void submit(std::function<Result<T>(Shared&)> work, std::function<void(T)> then);
  void step();
  [[nodiscard]] value_ledger::Account::Dead worth_collecting() const;
  void collect();
  void reseal();
  [[nodiscard]] bool ensure_compaction();

  const LogStoreParts parts_;
  const Hooks hooks_;
  const Duration retry_;
  const std::uint64_t file_bytes_;
  const bool is_encrypted_;
  const std::shared_ptr<Shared> shared_;
  Resealer::Phase phase_ = Resealer::Phase::done;
  LogPosition earlier_writes_;
  bool has_begun_compaction_ = false;
  Instant compact_after_ = Instant::min();
  // The end times of the last two checkpoints. The earlier time comes first.
  std::array<Instant, 2> checkpoints_ = {Instant::min(), Instant::min()};
  bool may_have_dead_ = false;
  bool looks_again_ = false;  // a file with dead space could not be inspected
  bool has_skipped_ = false;  // such a file may still hold values with an old key
  bool was_full_ = false;     // The free space may be wrong then: it does not show a quota.
  bool is_paused_ = false;
  bool is_busy_ = false;
  std::uint64_t failed_reads_ = 0;
  std::string trouble_;
  std::string compaction_failure_;
  Alarm timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
