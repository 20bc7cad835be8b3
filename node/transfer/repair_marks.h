#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/error.h"
#include "node/transfer/hint_format.h"
#include "storage/store.h"

namespace coterie::transfer {

/// A mark. It says that an owner lacks writes of a partition, and that there are no hints for them
/// any more. Only a comparison of the copies can find these writes.
struct NeedsRepair {
  PartitionId partition;
  NodeId target;
  WallTime since;
  /// Rises whenever the owner is found to lack more writes. clear() keeps a mark whose number has
  /// risen since the caller read it.
  std::uint64_t serial = 0;
};

/// The marks of one shard. They are stored in Space::meta, so that they survive a restart. Used by
/// one thread.
class RepairMarks {
 public:
  explicit RepairMarks(Store& store) : store_(store) {}

  /// Loads the stored marks. Call this once, before anything else. There is at most one mark for
  /// each partition and target. Errors: corrupt, unsupported_version, those of the store.
  [[nodiscard]] Result<void> load();
  /// Adds a mark, or renews it, because the target lacks more writes of the partition.
  void add(PartitionId partition, NodeId target, WallTime now);
  /// Removes a mark after the copies have been compared and made equal. `mark` must have been read
  /// before the comparison began. If the target was found to lack more writes since then, the mark
  /// stays.
  void clear(const NeedsRepair& mark);
  /// Stores the marks that could not be stored before because of an error. Until then they are kept
  /// in memory.
  void save();

  /// Returns all marks, sorted by partition, then by target.
  [[nodiscard]] std::vector<NeedsRepair> list() const;
  [[nodiscard]] std::size_t size() const { return marks_.size(); }
  [[nodiscard]] bool is_saved() const { return unsaved_ == 0; }
  /// Returns a number that rises with each add(), and with load(). So a caller can see whether
  /// there are new marks.
  [[nodiscard]] std::uint64_t last_serial() const { return last_serial_; }

 private:
  struct Mark {
    WallTime since;
    std::uint64_t serial = 0;
    bool is_saved = false;
  };

  void save(const MarkKey& key, Mark& mark);

  Store& store_;
  std::map<MarkKey, Mark> marks_;
  std::uint64_t last_serial_ = 0;
  std::size_t unsaved_ = 0;
};

}  // namespace coterie::transfer
