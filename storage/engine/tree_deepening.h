#pragma once

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/lifeline.h"
#include "base/limits.h"
#include "storage/engine/shard_trees.h"
#include "storage/single_timer.h"
#include "storage/store.h"
#include "storage/table/prefetch_pool.h"

namespace coterie {

/// Rebuilds a Merkle tree with more levels, in the background, if its leaves cover too many
/// records. Each step reads only a limited number of records, so that the loop's turns stay short.
class TreeDeepening {
 public:
  /// `scan` reads the store's records. `pages` has the worker threads that load those records from
  /// disk in advance. If `pages` is null, nothing is loaded in advance.
  TreeDeepening(ShardTrees& trees, ShardTrees::Scan scan, PrefetchPool* pages, const Clock& clock,
                Timers& timers);
  TreeDeepening(const TreeDeepening&) = delete;
  TreeDeepening& operator=(const TreeDeepening&) = delete;

  /// Call this whenever a Merkle tree changes. Schedules a rebuild if any tree needs more levels.
  void on_change() {
    if (trees_.wants_deepening() && !patience_.is_running()) pause_.start(limits::deepening_pause);
  }

 private:
  void step();
  void fetch(Wanted page);
  void deepen();

  ShardTrees& trees_;
  const ShardTrees::Scan scan_;
  PrefetchPool* const pages_;
  const Clock& clock_;
  SingleTimer pause_;  // the pause between batches of records
  // Retries the rebuild of a tree if the worker threads do not load the next records in time.
  SingleTimer patience_;
  Lifeline lifeline_;
};

}  // namespace coterie
