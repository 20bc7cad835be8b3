#pragma once

#include <functional>

#include "base/lifeline.h"
#include "storage/engine/log_store_options.h"
#include "storage/engine/shard_data.h"
#include "storage/single_timer.h"

namespace coterie {

/// Counts the partitions whose counts are missing or in doubt. It reads their records in short
/// steps, between the loop's other work.
class Recounter {
 public:
  /// `on_step` is called when a step has read the table.
  Recounter(const LogStoreParts& parts, ShardData& data, std::function<void()> on_step);
  Recounter(const Recounter&) = delete;
  Recounter& operator=(const Recounter&) = delete;

  /// Call this whenever the counts may have lost their trust.
  void on_change() {
    if (data_.counts().wants_recount() && !lifeline_.is_cut())
      timer_.start(limits::deepening_pause);
  }
  void stop();

 private:
  void step();
  void read_page();

  const LogStoreParts parts_;
  ShardData& data_;
  const std::function<void()> on_step_;
  SingleTimer timer_;
  Lifeline lifeline_;
};

}  // namespace coterie
