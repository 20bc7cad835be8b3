#pragma once

#include <set>

#include "base/error.h"
#include "base/ids.h"
#include "node/replica/partition_copy.h"
#include "node/replica/purge_state.h"
#include "node/shard/copies/record_writer.h"
#include "storage/store.h"

namespace coterie {

/// Returns the stored purge state of a partition, or an empty state if there is none. Passes on
/// errors from the store and from replica::decode_purge_state().
[[nodiscard]] Result<replica::PurgeState> load_purge_state(const Store& store,
                                                           PartitionId partition);
[[nodiscard]] Write purge_state_write(PartitionId partition, const replica::PurgeState& state);

/// Keeps the purge state of each copy on disk: the copy's generation, which all owners raise before
/// a purge, and the generation of the last purge that it applied.
///
/// This class also empties a copy before it is rebuilt, because the copy may hold records that the
/// other owners have already purged. Not thread-safe.
class PurgeStates {
 public:
  PurgeStates(Store& store, RecordWriter& writer) : store_(store), writer_(writer) {}

  /// Notes whether the partition's copy is lost or is being emptied, as its stored `state` says.
  /// Call this when the shard opens the copy.
  void add(PartitionId partition, const replica::PurgeState& state);
  /// Removes the partition from the lists of lost copies and of copies being emptied. Call this
  /// when the shard gives up its copy.
  void forget(PartitionId partition);

  /// Saves the copy's generation and the generation of its last purge.
  Result<LogPosition> keep(const replica::PartitionCopy& copy);
  /// Raises the generation of the copy to `generation`, unless it is at least that high already.
  /// The new generation is durable once the store is synced to the returned position.
  [[nodiscard]] Result<LogPosition> raise(replica::PartitionCopy& copy, Generation generation);

  /// Returns the partitions whose copies were lost or restored to an older state, and have not been
  /// refilled yet.
  [[nodiscard]] const std::set<PartitionId>& destroyed() const { return destroyed_; }
  void set_destroyed(PartitionId partition) { destroyed_.insert(partition); }
  void clear_destroyed(PartitionId partition) { destroyed_.erase(partition); }

  /// Returns the partitions whose copies are being emptied.
  [[nodiscard]] const std::set<PartitionId>& emptying() const { return emptying_; }
  [[nodiscard]] bool is_emptying(PartitionId partition) const {
    return emptying_.contains(partition);
  }
  /// Notes that the copy must be emptied, also in the log. Call empty() next.
  void begin_emptying(const replica::PartitionCopy& copy);
  /// Drops the records of a copy that is being emptied, which hides them at once. Call this again
  /// until is_emptying() returns false. Errors: those of the store.
  [[nodiscard]] Result<void> empty(const replica::PartitionCopy& copy);

 private:
  [[nodiscard]] Write write_of(const replica::PartitionCopy& copy, bool is_emptying) const;

  Store& store_;
  RecordWriter& writer_;
  std::set<PartitionId> destroyed_;
  std::set<PartitionId> emptying_;
  std::set<PartitionId> dropped_;  // those of `emptying_` whose drop has begun
};

}  // namespace coterie
