#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"
#include "storage/values/value_files.h"

namespace coterie {

/// Takes dropped partitions out of the table (docs/internals/storage.md, Dropping a partition). It
/// submits one step at a time to the checkpoint thread, so checkpoints go on in between. Call all
/// methods on the shard's event loop.
class PartitionDrops {
 public:
  /// How far the last write to a dropped partition has come.
  enum class Reach : std::uint8_t {
    on_its_way,
    /// It is in the log, but its checkpoint finds no room. Only a cut may make some.
    stuck_in_log,
    table,
  };
  struct Hooks {
    std::function<Reach(LogPosition)> reach_of;
    /// Begins a checkpoint that takes the log through this position, if one can begin now.
    std::function<void(LogPosition)> want_checkpoint;
    /// Called after each step.
    std::function<void()> on_step;
  };
  PartitionDrops(const LogStoreParts& parts, const LogStoreOptions& options, ShardData& data,
                 std::shared_ptr<ValueFiles> values, Hooks hooks);

  /// Queues a partition that `data` hides. `last_write` is not before the last write to it.
  void add(PartitionId partition, LogPosition last_write);
  /// Begins a step if one can begin. Call this whenever a sync or a checkpoint may have ended.
  void go_on();
  void stop();
  /// True while a job is on the checkpoint thread, or waits for it.
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  /// Returns why a step has failed, or an empty string.
  [[nodiscard]] std::string trouble() const {
    return troubles_.empty() ? "" : troubles_.begin()->second;
  }

 private:
  struct Drop {
    PartitionId partition;
    LogPosition last_write;
    Reach pass = Reach::on_its_way;     // a new pass begins whenever the reach grows
    std::optional<KeyRange> rest = {};  // the records that this pass has yet to cut
  };

  void submit(Drop drop);
  void on_cut(Drop drop, Result<Bytes> next);
  void reclaim();

  const LogStoreParts parts_;
  const LogStoreOptions& options_;
  ShardData& data_;
  const std::shared_ptr<ValueFiles> values_;
  const Hooks hooks_;
  std::deque<Drop> drops_;  // they take turns; the one whose step runs is not here
  bool is_busy_ = false;
  std::map<PartitionId, std::string> troubles_;
  Alarm retry_timer_;
  Alarm reclaim_timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
