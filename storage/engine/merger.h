#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/env/worker.h"
#include "base/lifeline.h"
#include "storage/engine/log_store_options.h"
#include "storage/store.h"
#include "storage/table/table.h"

namespace coterie {

/// Runs a compaction of the table on the checkpoint thread. It submits one step at a time, so
/// checkpoints go on in between. Call all methods on the shard's event loop.
class Compactor {
 public:
  struct Parts {
    Table& table;
    Worker& checkpoint;
    Timers& timers;
    /// Returns true once the table has the writes from before the compaction, or cannot take them.
    std::function<bool()> is_table_current;
    std::function<bool()> has_snapshots;
    std::function<void()> on_end;
  };
  explicit Compactor(Parts parts);
  ~Compactor();
  Compactor(const Compactor&) = delete;
  Compactor& operator=(const Compactor&) = delete;

  /// Requires !is_under_way().
  void start(const CompactionTurn& turn);
  /// Returns false if no compaction is under way.
  bool cancel();
  [[nodiscard]] bool is_under_way() const {
    return status_.state == Compaction::State::waiting ||
           status_.state == Compaction::State::running;
  }
  [[nodiscard]] const Compaction& status() const { return status_; }

 private:
  void try_to_begin();
  void submit_step();
  void end(const Result<double>& result);

  Parts parts_;
  Compaction status_;
  CompactionTurn turn_;
  bool is_cancelled_ = false;
  Alarm timer_;
  Lifeline lifeline_;
};

/// Runs the table's background work on the checkpoint thread. It submits one step at a time, so
/// checkpoints go on in between. Call all methods on the shard's event loop.
class Merger {
 public:
  struct Hooks {
    /// Called after a step that has done something, or has failed.
    std::function<void()> on_step;
    /// Begins a compaction, unless one is under way.
    std::function<void()> compact;
  };
  Merger(const LogStoreParts& parts, const Compactor& compactor, Duration retry, Hooks hooks);

  /// Begins a step if the table wants one. This is cheap enough for each turn of the loop.
  void look();
  /// Converts the table if an earlier release wrote it. A conversion that fails is repeated.
  void convert();
  void stop();
  /// Returns why the last step or the conversion has failed, or an empty string.
  [[nodiscard]] std::string trouble() const;

 private:
  Table& table_;
  Worker& worker_;
  const Compactor& compactor_;
  const Duration retry_;
  const Hooks hooks_;
  bool is_busy_ = false;
  std::string trouble_;
  Alarm pause_;
  Alarm conversion_timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
