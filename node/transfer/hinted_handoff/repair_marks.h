#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/error.h"
#include "node/transfer/hinted_handoff/hint_format.h"
#include "storage/store.h"

namespace coterie::transfer {

/// A mark: a note that the owner `target` has missed writes to a partition, and that no hints
/// remain for them. Only anti-entropy can find these writes.
struct NeedsRepair {
  PartitionId partition;
  NodeId target;
  WallTime since;
  /// Increases whenever `target` is found to have missed more writes. clear() keeps the mark if
  /// this number has increased since the caller read it.
  std::uint64_t serial = 0;
  /// The time of the oldest write that `target` is known to have missed. WallTime::max() if the
  /// mark is only a precaution; a restart forgets that.
  WallTime missed_since = WallTime::max();
};

/// One shard's marks of copies that anti-entropy must repair. They are stored in Space::meta, so
/// that they survive a restart. Not thread-safe.
class RepairMarks {
 public:
  explicit RepairMarks(Store& store) : store_(store) {}

  /// Loads the stored marks, at most one per partition and target. Call this once, before any other
  /// method. Errors: corrupt, unsupported_version, or any store error.
  [[nodiscard]] Result<void> load();
  /// Adds or renews the mark that says that `target` has missed writes to the partition.
  void add(PartitionId partition, NodeId target, WallTime now, bool is_certain = true);
  /// Removes a mark after anti-entropy has repaired the copy. `mark` must have been read before
  /// that repair began. If add() has renewed the mark since then, the mark stays.
  void clear(const NeedsRepair& mark);
  /// Tries again to store the repair marks that could not be written earlier. Until that succeeds,
  /// they exist only in memory.
  void save();

  /// Returns all marks, sorted by partition, then by target.
  [[nodiscard]] std::vector<NeedsRepair> list() const;
  [[nodiscard]] std::size_t size() const { return marks_.size(); }
  [[nodiscard]] bool is_saved() const { return unsaved_ == 0; }
  /// Returns a counter that add() and load() increase, so that callers can detect new marks.
  [[nodiscard]] std::uint64_t last_serial() const { return last_serial_; }

 private:
  struct Mark {
    WallTime since;
    std::uint64_t serial = 0;
    bool is_saved = false;
    WallTime missed_since = WallTime::max();
    std::uint64_t missed_serial = 0;  // the serial of the last renewal that was no precaution
  };

  void save(const MarkKey& key, Mark& mark);

  Store& store_;
  std::map<MarkKey, Mark> marks_;
  std::uint64_t last_serial_ = 0;
  std::size_t unsaved_ = 0;
};

}  // namespace coterie::transfer
