#pragma once

#include <functional>

#include "base/limits.h"
#include "storage/engine/shard_data.h"
#include "storage/walker.h"

namespace coterie {

/// The walks that rebuild what a store knows about its partitions: the Merkle trees whose leaves
/// cover too many records, and the counts that are in doubt. Used on the store's loop.
class SummaryWalks {
 public:
  /// `on_counted` is called when all partitions have their counts again.
  SummaryWalks(const Walker::Parts& parts, ShardData& data, std::function<void()> on_counted);

  /// Call this whenever a Merkle tree changes, or the counts may have lost their trust.
  void wake() {
    if (data_.trees().wants_deepening()) deepening_.wake_after(limits::deepening_pause);
    if (data_.counts().wants_recount()) recounting_.wake_after(limits::deepening_pause);
  }
  void stop();

 private:
  void deepen();
  void recount();
  void recount_page();

  const Store& store_;
  ShardData& data_;
  const std::function<void()> on_counted_;
  Walker deepening_;
  Walker recounting_;
};

}  // namespace coterie
