#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/records/key.h"
#include "storage/records/merkle_tree.h"
#include "storage/store.h"
#include "storage/table/table.h"

namespace coterie {

/// A Merkle tree leaf, as a checkpoint stores it in Space::trees:
///   key:   partition u32 | depth u8 | leaf u32, big-endian
///   value: hash u64 | records u64
/// A leaf without records is erased.
struct StoredLeaf {
  PartitionId partition;
  std::uint8_t depth = 0;
  std::uint32_t leaf = 0;
  TreeCell cell;

  [[nodiscard]] Bytes key() const;
  [[nodiscard]] Bytes value() const;
  [[nodiscard]] static Result<StoredLeaf> decode(BytesView key, BytesView value);
  /// Returns the keys of all leaves of a partition.
  [[nodiscard]] static Table::Range range_of(PartitionId partition);
};

/// Maintains the Merkle trees of a shard's partitions. A tree with too many records per leaf is
/// replaced with a deeper one.
class ShardTrees {
 public:
  explicit ShardTrees(std::uint32_t partitions);
  ShardTrees(const ShardTrees&) = delete;
  ShardTrees& operator=(const ShardTrees&) = delete;

  /// Loads the trees that the last checkpoint stored. Errors: corrupt, those of the table.
  [[nodiscard]] Result<void> load(const Table& table);

  /// Updates the Merkle tree after the record at `key` has changed. The hashes are the record's
  /// leaf_hash() before and after the change; 0 stands for no record.
  void change(BytesView key, std::uint64_t old_hash, std::uint64_t new_hash);
  using Scan = std::function<Result<void>(BytesView from, BytesView to, const Store::Visitor&)>;
  /// Recomputes the leaf that covers `key` from all records in the leaf's range, which `scan` reads
  /// from Space::records. Errors: those of `scan`; the leaf is then unchanged.
  [[nodiscard]] Result<void> recount(BytesView key, const Scan& scan);
  /// Recomputes all leaves of a partition that overlap `range`. Call this only before the first
  /// deepen(). Errors: those of `scan`.
  [[nodiscard]] Result<void> recount_range(PartitionId partition, const KeyRange& range,
                                           const Scan& scan);
  [[nodiscard]] PartitionId partition_of(BytesView key) const {
    return partition_of_key(key, partitions_);
  }
  /// Overwrites a leaf with `cell`, which the caller has computed from all of the leaf's records.
  /// Returns false and changes nothing if the tree's depth is not `depth`.
  [[nodiscard]] bool mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                               const TreeCell& cell);
  /// Empties the partition's tree. The next checkpoint still stores the leaves as they were, so
  /// that they fit the records in the table. The caller must erase both there.
  void drop(PartitionId partition);
  /// Returns the partition's Merkle tree, or null if the partition has had no records yet.
  [[nodiscard]] const PartitionTree* tree(PartitionId partition) const;
  [[nodiscard]] std::uint64_t records() const { return records_; }

  /// Returns the leaves that changed since the last call, for the next checkpoint.
  [[nodiscard]] std::vector<StoredLeaf> take_changed();

  /// Returns true if any Merkle tree has so many records per leaf that a deeper tree should replace
  /// it.
  [[nodiscard]] bool wants_deepening() const;
  /// Describes the records that the next step of building a deeper Merkle tree will read. Returns
  /// nullopt if no tree needs to be deeper.
  [[nodiscard]] std::optional<Wanted> next_page();
  /// Does one step of building a deeper Merkle tree. A step reads only a limited number of records,
  /// so that the event loop does not stall. Writes between two steps also update the deeper tree.
  /// Errors: those of `store`; the deeper tree is then discarded.
  [[nodiscard]] Result<void> deepen(const Store& store);

 private:
  /// A deeper Merkle tree under construction. Once complete, it replaces the partition's current
  /// tree.
  struct Deepening {
    PartitionTree tree;
    Bytes next;  // the key to read next; all records with a lower key are already in `tree`
    Bytes end;
  };

  [[nodiscard]] PartitionTree& tree_for(PartitionId partition, unsigned depth);
  [[nodiscard]] Result<void> restore(const StoredLeaf& stored);
  void take_changed(PartitionId partition, std::vector<StoredLeaf>& out);
  void begin_deepening();
  void finish_deepening();

  std::uint32_t partitions_;
  std::vector<std::unique_ptr<PartitionTree>> trees_;  // by partition; null if it has no tree
  std::vector<bool> changed_;
  std::set<PartitionId> shallow_;
  std::vector<StoredLeaf> former_;  // leaves of replaced trees, for the next checkpoint
  std::optional<Deepening> deepening_;
  std::uint64_t records_ = 0;
};

/// Returns the leaf hash of an encoded record. Returns 0 if there is no value or if the bytes are
/// not a valid record.
[[nodiscard]] std::uint64_t stored_leaf_hash(BytesView key, const std::optional<BytesView>& value);

}  // namespace coterie
