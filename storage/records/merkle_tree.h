#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/records/key.h"

namespace coterie {

/// A summary of a set of records: the XOR of their leaf_hash() values, and their count. Equal sets
/// have equal cells. XOR is used so that the same operation both adds and removes a record.
struct TreeCell {
  std::uint64_t hash = 0;
  std::uint64_t records = 0;

  /// Adds the records that `other` summarizes to this cell. The two cells must have no record in
  /// common.
  TreeCell& operator+=(const TreeCell& other);
  bool operator==(const TreeCell&) const = default;
};

/// Number of children of a cell.
inline constexpr std::size_t tree_fan_out = 16;
/// The maximum depth of a tree, which gives 16^6 leaves.
inline constexpr unsigned tree_depth_most = 6;

/// Returns the tree depth for a partition copy with this many records: the smallest depth at which
/// leaves average at most limits::tree_leaf_records records. Unless it has only one leaf, such a
/// tree uses at most about 4 bytes per record.
[[nodiscard]] unsigned wanted_depth(std::uint64_t records);

/// The Merkle tree of one partition copy. Each inner cell has 16 children, which split its token
/// range evenly. Only the leaves are stored; an inner cell is the sum of the leaves below it. Every
/// write updates the tree, and checkpoints store the tree together with the records, so it is never
/// rebuilt in normal operation.
///
/// The depth depends on the number of records (wanted_depth()). A deeper tree cannot be derived
/// from a shallower one: all records must be read and added with change(). Trees of different
/// depths are compared at the smaller depth.
class PartitionTree {
 public:
  /// Creates an empty tree. `partitions` is the ring's number of partitions, a power of two.
  /// `depth` is at most tree_depth_most.
  PartitionTree(PartitionId partition, std::uint32_t partitions, unsigned depth);

  /// Updates the tree after the record at `token` has changed. The token must lie in the partition.
  /// The hashes are the record's leaf_hash() before and after the change; 0 stands for no record.
  void change(Token token, std::uint64_t old_hash, std::uint64_t new_hash);
  /// Sets a leaf to the value loaded from a checkpoint, without marking the leaf as changed.
  void restore_leaf(std::size_t index, const TreeCell& cell);
  /// Sets a leaf to a value recomputed from its records, and marks the leaf as changed.
  void replace_leaf(std::size_t index, const TreeCell& cell);

  [[nodiscard]] const TreeCell& root() const { return root_; }
  [[nodiscard]] PartitionId partition() const { return partition_; }
  [[nodiscard]] unsigned depth() const { return depth_; }
  [[nodiscard]] std::size_t leaves() const { return leaves_.size(); }
  /// Returns the 16^level cells of a level. Level 0 is the root; `level` is at most depth().
  [[nodiscard]] std::vector<TreeCell> level(unsigned level) const;
  /// Returns one cell of a level. It adds up at most 256 cells, even in the deepest tree.
  [[nodiscard]] TreeCell cell(unsigned level, std::size_t index) const;
  /// Returns the key range that a cell covers.
  [[nodiscard]] KeyRange range_of(unsigned level, std::size_t index) const;
  /// Returns the index of the leaf that covers a token.
  [[nodiscard]] std::size_t leaf_of(Token token) const;
  [[nodiscard]] const TreeCell& leaf(std::size_t index) const { return leaves_[index]; }
  /// Returns the leaves that changed since the last call, in order. The next checkpoint stores
  /// them.
  [[nodiscard]] std::vector<std::size_t> take_changed();

 private:
  [[nodiscard]] unsigned middle_level() const { return depth_ / 2; }
  [[nodiscard]] TreeCell& middle_above(std::size_t leaf);
  void mark_changed(std::size_t leaf);

  PartitionId partition_;
  int partition_bits_;
  unsigned depth_;
  TreeCell root_;
  std::vector<TreeCell> middle_;  // the cells of middle_level()
  std::vector<TreeCell> leaves_;
  std::vector<std::uint64_t> changed_;  // a bit for each leaf
  bool is_changed_ = false;
};

/// Compares the same level of two Merkle trees, and returns the indexes of the cells that differ,
/// in ascending order. `a` and `b` must have the same length.
[[nodiscard]] std::vector<std::size_t> differing(std::span<const TreeCell> a,
                                                 std::span<const TreeCell> b);

}  // namespace coterie
