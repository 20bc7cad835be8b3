#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "storage/engine/shard_data.h"
#include "storage/engine/store_health.h"
#include "storage/engine/value_upkeep.h"
#include "storage/store_snapshot.h"

namespace coterie {

/// The snapshots of one store (docs/internals/snapshots.md, On one shard). A snapshot consists of
/// the table as the next checkpoint leaves it, and of the former values of the records that were
/// written until that checkpoint began. So it begins at once, and keeps no whole overlay in memory.
class StoreSnapshots {
 public:
  struct Parts {
    const Table& table;
    const ShardData& data;
    const Checkpointer& checkpointer;
    const StoreHealth& health;
    ValueUpkeep& values;
    Timers& timers;
    std::size_t memory_bytes = 0;  ///< for the former values of one snapshot
    std::function<void()> want_checkpoint;
  };

  explicit StoreSnapshots(Parts parts);

  [[nodiscard]] std::unique_ptr<StoreSnapshot> take();
  [[nodiscard]] bool is_empty() const { return all_.empty(); }

  /// Call this before the write reaches the overlay.
  void on_write(const Write& write) {
    if (!is_empty() && write.space == Space::records) save(write.key);
  }
  /// Call this before the active overlay goes to the checkpointer.
  void on_freeze();
  /// Call this when a checkpoint may have ended, and before the next one begins.
  void on_progress();
  void give_up_all(const std::string& why);

 private:
  class Snapshot;

  void save(BytesView key);
  void look_at_room();
  void remove(const Snapshot* snapshot);

  Parts parts_;
  std::vector<Snapshot*> all_;  // without those that were given up
  Alarm room_timer_;
};

}  // namespace coterie
