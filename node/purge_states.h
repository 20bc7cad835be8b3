#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "node/replica/purge_state.h"
#include "storage/key.h"
#include "storage/store.h"

namespace coterie {

/// Returns the stored purge state of a partition, or an empty one if none is stored. Errors: those
/// of the store and of replica::decode_purge_state().
[[nodiscard]] Result<replica::PurgeState> load_purge_state(const Store& store,
                                                           PartitionId partition);
[[nodiscard]] Write purge_state_write(PartitionId partition, const replica::PurgeState& state);
/// Returns writes that erase the first records of the range. There are at most limits::batch_writes
/// of them.
[[nodiscard]] Result<std::vector<Write>> erasures(const Store& store, const KeyRange& range);

/// Stores two numbers for each copy: its generation, and the generation of the last purge applied
/// to it. All owners raise their generation before a purge.
///
/// This class also empties copies that must start over, because the other owners may have deleted
/// and purged some of their records. Used by one thread.
class PurgeStates {
 public:
  explicit PurgeStates(Store& store) : store_(store) {}

  /// Call this when the shard begins to hold a copy that has a stored state.
  void add(PartitionId partition, const replica::PurgeState& state);
  /// Call this when the shard gives up a copy.
  void forget(PartitionId partition);

  /// Stores the copy's generations.
  Result<LogPosition> keep(const replica::PartitionCopy& copy);
  /// Raises the generation of the copy to `generation`, unless it is at least that high already.
  /// The new generation is durable once the store is synced to the returned position.
  [[nodiscard]] Result<LogPosition> raise(replica::PartitionCopy& copy, Generation generation);

  /// The copies that were lost or restored from an old state, and have not been filled again.
  [[nodiscard]] const std::set<PartitionId>& destroyed() const { return destroyed_; }
  void set_destroyed(PartitionId partition) { destroyed_.insert(partition); }
  void clear_destroyed(PartitionId partition) { destroyed_.erase(partition); }

  /// The copies whose old records are being erased. Each maps to the key that the erasing has
  /// reached: all records below it are gone.
  [[nodiscard]] const std::map<PartitionId, Bytes>& emptying() const { return emptying_; }
  [[nodiscard]] bool is_emptying(PartitionId partition) const {
    return emptying_.contains(partition);
  }
  void begin_emptying(const replica::PartitionCopy& copy);
  /// Erases one batch of records. `range` is the whole partition. After the last batch, the copy is
  /// no longer in emptying().
  [[nodiscard]] Result<void> empty_some(const replica::PartitionCopy& copy, KeyRange range);
  /// Erases all records within this call. This may take long, but it is needed only for a copy that
  /// was lost or restored from an old state. If it fails, it must be tried again before the copy
  /// answers reads.
  [[nodiscard]] Result<void> empty(const replica::PartitionCopy& copy, const KeyRange& range);

 private:
  [[nodiscard]] Write write_of(const replica::PartitionCopy& copy, bool is_emptying) const;

  Store& store_;
  std::set<PartitionId> destroyed_;
  std::map<PartitionId, Bytes> emptying_;
};

}  // namespace coterie
