#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/limits.h"
#include "storage/engine/shard_trees.h"
#include "storage/overlay/overlay.h"
#include "storage/table/table.h"
#include "storage/values/value_files.h"

namespace coterie {

/// The data that one checkpoint moves into the table. It does not change while a worker uses it.
struct Frozen {
  Overlay overlay;
  // The changed leaves of the Merkle trees, as they were at the checkpoint's log position.
  std::vector<StoredLeaf> leaves;
  LogPosition position;
  // The stored form of the changed counts at that position. nullopt erases a partition's counts.
  std::map<PartitionId, std::optional<Bytes>> counts = {};
};

/// Commits a checkpoint's overlay to the table in key order, in several commits called parts. A
/// part needs little memory, and writers are paced by the parts that are done.
/// The records of a partition, the leaves of its tree and its counts go into the same part.
///
/// Only the last part stores the new log position. If a crash comes between two parts, the next
/// start replays the log from the old position over the table. The result is right, because the log
/// is synced through the new position, each write is independent of the others, and a partition's
/// tree always matches its records.
///
/// Each commit writes new files, so even deletes need room. A part that finds none is
/// tried again in smaller parts. A single partition that finds none is left out, because deletes in
/// the others may make room. The checkpoint then fails at its end, and must be repeated.
///
/// commit_next() runs on the checkpoint thread. Meanwhile no other method may be called.
class CheckpointParts {
 public:
  struct Options {
    std::uint32_t partitions = 0;
    /// A part is full at this many entries, or at this many bytes.
    std::size_t part_entries = 0;
    std::size_t part_bytes = limits::checkpoint_part_bytes;
    /// True if everything must go into one commit, whatever its size.
    bool is_one_part = false;
  };
  /// `logged` has the large values that may stay in the log's segments.
  CheckpointParts(std::shared_ptr<const Frozen> frozen, std::shared_ptr<ValueFiles> values,
                  std::vector<LoggedValue> logged, const Options& options)
      : frozen_(std::move(frozen)),
        values_(std::move(values)),
        logged_(std::move(logged)),
        options_(options) {}

  /// Commits the next part of the checkpoint's data. Returns the table's error if that fails.
  [[nodiscard]] Result<void> commit_next();
  [[nodiscard]] bool is_done() const { return is_done_; }
  /// Returns the fraction of the checkpoint's data that has been committed, from 0 to 1.
  [[nodiscard]] double progress() const;

 private:
  struct LeafBytes {
    Bytes key;
    std::optional<Bytes> value;
  };

  struct Part {
    std::vector<Table::Entry> entries;
    std::vector<LeafBytes> leaves;
    std::vector<LeafBytes> counts;
    std::size_t pieces = 0;  // the number of partitions, plus that of the other entries
    std::size_t bytes = 0;   // of the keys and values in `entries` that must be written
  };

  void begin();
  void choose_kept();
  void add(Part& part, const Table::Entry& entry) const;
  [[nodiscard]] bool is_full(const Part& part) const;
  void add_partition(Part& part);
  void add_others(Part& part);

  std::shared_ptr<const Frozen> frozen_;
  std::shared_ptr<ValueFiles> values_;
  std::vector<LoggedValue> logged_;
  ValueFiles::Kept kept_;
  const Options options_;
  std::size_t part_entries_ = options_.part_entries;  // lower after a part has found no room
  bool has_begun_ = false;
  bool is_done_ = false;
  // The changed Merkle tree leaves that this checkpoint stores, sorted by key, without duplicates.
  std::vector<StoredLeaf> leaves_;
  /// Where the next part begins.
  struct Place {
    std::size_t moved = 0;  // the number of overlay records before this place
    EntryTree::Cursor record;
    std::size_t leaf = 0;
    std::map<PartitionId, std::optional<Bytes>>::const_iterator counts;
    std::size_t other_space = 0;
    EntryTree::Cursor other;
  };
  Place next_;
  Result<void> left_out_;  // the error of the last partition that was left out
};

}  // namespace coterie
