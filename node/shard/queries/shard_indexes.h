#pragma once

#include <functional>
#include <memory>
#include <span>

#include "base/env/alarm.h"
#include "base/log.h"
#include "base/wire/empty_ranges.h"
#include "node/index/index_steps.h"
#include "node/index/indexes.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/queries/eraser.h"
#include "storage/walker.h"

namespace coterie::queries {

/// Keeps the indexes of one shard: it schedules their background work, and answers the coordinators
/// of queries. Used by one thread.
class ShardIndexes {
 public:
  struct Parts {
    NodeId self;
    RunId run;
    ShardIndex shard;
    const Clock& clock;
    Timers& timers;  ///< those of the BackgroundBudget
    Store& store;
    Log& log;
    HeldCopies& held;
    std::function<void(std::span<unsigned char>)> fill_secret;
    std::unique_ptr<service::LocalClient> requests;  ///< for the Eraser
  };

  explicit ShardIndexes(Parts parts);
  ShardIndexes(const ShardIndexes&) = delete;
  ShardIndexes& operator=(const ShardIndexes&) = delete;
  ~ShardIndexes();

  /// Call this before the feeds and the copies get the epoch.
  void set_epoch(std::shared_ptr<const Epoch> epoch);
  [[nodiscard]] index::Indexes& indexes() { return indexes_; }
  [[nodiscard]] const index::Indexes& indexes() const { return indexes_; }
  /// Errors: those of index::Indexes::read(), and `unavailable` if the store has stopped.
  [[nodiscard]] Result<void> read(const wire::IndexScan& scan, index::KeptIndex::Page& out);
  /// Says what the records of this shard have in a field. It knows only fields without a type.
  [[nodiscard]] wire::FieldSample sample(const Index& definition, std::size_t field);

 private:
  [[nodiscard]] std::uint64_t lowest_horizon_ms();
  void wake();
  void fetch();
  void take_step();

  Parts parts_;
  index::Indexes indexes_;
  index::IndexSteps steps_;
  Walker walker_;
  Alarm saving_;
  Eraser eraser_;
  std::uint64_t incarnations_ = 0;
};

}  // namespace coterie::queries
