#include "storage/engine/shard_trees.h"

#include <bit>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/walker.h"

namespace coterie {

namespace {

Token token_of(BytesView key) {
  ByteReader reader(key);
  const Token token{reader.u64_sorted()};
  check(reader.ok(), "a record's key begins with its token");
  return token;
}

/// A damaged record counts with a hash that no sound copy has. If it were left out, its leaf could
/// equal that of a copy which lacks the record, and nobody would look for it.
std::uint64_t counted_hash(BytesView key, BytesView value) {
  const auto digest = peek_digest(key, value);
  return digest ? leaf_hash(key, *digest) : hash64(value, hash64(key)) | 1;
}

}  // namespace

Bytes StoredLeaf::key() const {
  Bytes key;
  ByteWriter writer(key);
  writer.u32_sorted(partition.value);
  writer.u8(depth);
  writer.u32_sorted(leaf);
  return key;
}

Bytes StoredLeaf::value() const {
  Bytes value;
  ByteWriter writer(value);
  writer.u64(cell.hash);
  writer.u64(cell.records);
  return value;
}

Result<StoredLeaf> StoredLeaf::decode(BytesView key, BytesView value) {
  ByteReader keys(key);
  StoredLeaf stored{.partition = PartitionId{keys.u32_sorted()}, .depth = keys.u8()};
  stored.leaf = keys.u32_sorted();
  ByteReader values(value);
  stored.cell.hash = values.u64();
  stored.cell.records = values.u64();
  const bool is_whole = keys.finished() && values.finished();
  if (!is_whole || stored.depth > tree_depth_most || (stored.leaf >> (4 * stored.depth)) != 0) {
    return fail(ErrorCode::corrupt, "a leaf of a stored hash tree is malformed");
  }
  return stored;
}

Table::Range StoredLeaf::range_of(PartitionId partition) {
  return {.space = Space::trees,
          .from = StoredLeaf{.partition = partition, .cell = {}}.key(),
          .to = StoredLeaf{.partition = {partition.value + 1}, .cell = {}}.key()};
}

ShardTrees::ShardTrees(std::uint32_t partitions)
    : partitions_(partitions), trees_(partitions), changed_(partitions) {
  check(std::has_single_bit(partitions), "the number of partitions is a power of two");
}

Result<void> ShardTrees::load(const Table& table) {
  Result<void> restored;
  auto scanned = table.scan(Space::trees, {}, {}, [&](BytesView key, BytesView value) {
    const auto stored = StoredLeaf::decode(key, value);
    restored = stored ? restore(*stored) : std::unexpected(stored.error());
    return restored.has_value();
  });
  return scanned ? restored : scanned;
}

Result<void> ShardTrees::restore(const StoredLeaf& stored) {
  if (stored.partition.value >= partitions_) {
    return fail(ErrorCode::corrupt, "a hash tree is stored for a partition that does not exist");
  }
  auto& tree = tree_for(stored.partition, stored.depth);
  if (tree.depth() != stored.depth) {
    return fail(ErrorCode::corrupt, "the leaves of a stored hash tree have different depths");
  }
  tree.restore_leaf(stored.leaf, stored.cell);
  records_ += stored.cell.records;
  if (wanted_depth(tree.root().records) > tree.depth()) shallow_.insert(stored.partition);
  return {};
}

PartitionTree& ShardTrees::tree_for(PartitionId partition, unsigned depth) {
  auto& known = trees_[partition.value];
  if (known == nullptr) known = std::make_unique<PartitionTree>(partition, partitions_, depth);
  return *known;
}

void ShardTrees::change(BytesView key, std::uint64_t old_hash, std::uint64_t new_hash) {
  if (old_hash == new_hash) return;
  const auto token = token_of(key);
  const auto partition = partition_of(key);
  auto& tree = tree_for(partition, wanted_depth(0));
  tree.change(token, old_hash, new_hash);
  changed_[partition.value] = true;
  if (old_hash == 0) records_ += 1;
  if (new_hash == 0) records_ -= 1;
  if (deepening_ && deepening_->tree.partition() == partition && key < deepening_->next) {
    deepening_->tree.change(token, old_hash, new_hash);
  }
  if (old_hash == 0 && wanted_depth(tree.root().records) > tree.depth()) shallow_.insert(partition);
}

Result<void> ShardTrees::recount(BytesView key, const Scan& scan) {
  const auto token = token_of(key);
  const auto partition = partition_of(key);
  auto& tree = tree_for(partition, wanted_depth(0));
  const auto index = tree.leaf_of(token);
  const auto range = tree.range_of(tree.depth(), index);
  const bool is_deepened =
      deepening_ && deepening_->tree.partition() == partition && key < deepening_->next;
  const auto deeper = is_deepened ? deepening_->tree.leaf_of(token) : 0;
  TreeCell cell;
  TreeCell deeper_cell;
  auto scanned = scan(range.from, range.to, [&](BytesView at, BytesView value) {
    const auto hash = counted_hash(at, value);
    if (hash == 0) return true;
    const TreeCell one{.hash = hash, .records = 1};
    cell += one;
    const bool is_beside =
        is_deepened && at < deepening_->next && deepening_->tree.leaf_of(token_of(at)) == deeper;
    if (is_beside) deeper_cell += one;
    return true;
  });
  if (!scanned) return scanned;
  records_ += cell.records - tree.leaf(index).records;
  tree.replace_leaf(index, cell);
  changed_[partition.value] = true;
  if (is_deepened) deepening_->tree.replace_leaf(deeper, deeper_cell);
  return {};
}

Result<void> ShardTrees::recount_range(PartitionId partition, const KeyRange& range,
                                       const Scan& scan) {
  const auto& tree = tree_for(partition, wanted_depth(0));
  KeyRange whole;
  std::map<std::size_t, TreeCell> cells;
  for (std::size_t index = 0; index < tree.leaves(); ++index) {
    auto [from, to] = tree.range_of(tree.depth(), index);
    if (!to.empty() && to <= range.from) continue;
    if (!range.to.empty() && from >= range.to) break;
    if (cells.empty()) whole.from = std::move(from);
    whole.to = std::move(to);
    cells[index] = {};
  }
  if (cells.empty()) return {};
  auto scanned = scan(whole.from, whole.to, [&](BytesView key, BytesView value) {
    const auto hash = counted_hash(key, value);
    if (hash != 0) cells[tree.leaf_of(token_of(key))] += {.hash = hash, .records = 1};
    return true;
  });
  if (!scanned) return scanned;
  for (const auto& [index, cell] : cells) (void)mend_leaf(partition, tree.depth(), index, cell);
  return {};
}

bool ShardTrees::mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                           const TreeCell& cell) {
  check(partition.value < partitions_, "a partition of this cluster");
  auto& tree = tree_for(partition, wanted_depth(0));
  if (tree.depth() != depth) return false;
  records_ += cell.records - tree.leaf(leaf).records;
  tree.replace_leaf(leaf, cell);
  changed_[partition.value] = true;
  if (wanted_depth(tree.root().records) > depth) shallow_.insert(partition);
  return true;
}

const PartitionTree* ShardTrees::tree(PartitionId partition) const {
  return partition.value < trees_.size() ? trees_[partition.value].get() : nullptr;
}

std::vector<StoredLeaf> ShardTrees::take_changed() {
  auto leaves = std::exchange(former_, {});
  for (PartitionId partition; partition.value < partitions_; ++partition.value) {
    take_changed(partition, leaves);
  }
  return leaves;
}

void ShardTrees::take_changed(PartitionId partition, std::vector<StoredLeaf>& out) {
  if (!changed_[partition.value]) return;
  changed_[partition.value] = false;
  auto& tree = *trees_[partition.value];
  for (const auto index : tree.take_changed()) {
    out.push_back({.partition = partition,
                   .depth = static_cast<std::uint8_t>(tree.depth()),
                   .leaf = static_cast<std::uint32_t>(index),
                   .cell = tree.leaf(index)});
  }
}

void ShardTrees::drop(PartitionId partition) {
  auto& tree = trees_[partition.value];
  if (tree == nullptr) return;
  take_changed(partition, former_);
  if (deepening_ && deepening_->tree.partition() == partition) deepening_.reset();
  records_ -= tree->root().records;
  // The depth stays, because a comparison with another node may be under way.
  *tree = PartitionTree(partition, partitions_, tree->depth());
}

bool ShardTrees::wants_deepening() const {
  return deepening_ || !shallow_.empty();
}

std::optional<Wanted> ShardTrees::next_page() {
  if (!deepening_) begin_deepening();
  if (!deepening_) return std::nullopt;
  return Wanted{.key = deepening_->next,
                .to = deepening_->end,
                .records = limits::scan_page_records,
                .detail = Detail::outline};
}

Result<void> ShardTrees::deepen(const Store& store) {
  const auto page = next_page();
  if (!page) return {};
  auto next = walk_page(store, *page, [this](BytesView key, BytesView value) {
    const auto hash = counted_hash(key, value);
    if (hash != 0) deepening_->tree.change(token_of(key), 0, hash);
    return Visit::go_on;
  });
  if (!next) {
    deepening_.reset();
    return std::unexpected(next.error());
  }
  deepening_->next = *std::move(next);
  if (deepening_->next.empty()) finish_deepening();
  return {};
}

void ShardTrees::begin_deepening() {
  while (!deepening_ && !shallow_.empty()) {
    const auto partition = *shallow_.begin();
    shallow_.erase(shallow_.begin());
    const auto& tree = *trees_[partition.value];
    const auto depth = wanted_depth(tree.root().records);
    // Skip the tree if it is already deep enough. It may have been replaced, or its partition may
    // have shrunk, since it was queued for deepening.
    if (depth <= tree.depth()) continue;
    auto range = range_of(partition, partitions_);
    deepening_.emplace(Deepening{.tree = PartitionTree(partition, partitions_, depth),
                                 .next = std::move(range.from),
                                 .end = std::move(range.to)});
  }
}

void ShardTrees::finish_deepening() {
  const auto partition = deepening_->tree.partition();
  auto& tree = *trees_[partition.value];
  for (std::size_t index = 0; index < tree.leaves(); ++index) {
    former_.push_back({.partition = partition,
                       .depth = static_cast<std::uint8_t>(tree.depth()),
                       .leaf = static_cast<std::uint32_t>(index),
                       .cell = {}});
  }
  records_ -= tree.root().records;
  records_ += deepening_->tree.root().records;
  tree = std::move(deepening_->tree);
  deepening_.reset();
  changed_[partition.value] = true;
  if (wanted_depth(tree.root().records) > tree.depth()) shallow_.insert(partition);
}

std::uint64_t stored_leaf_hash(BytesView key, const std::optional<BytesView>& value) {
  if (!value) return 0;
  return leaf_hash(key, peek_digest(key, *value).value_or(0));
}

}  // namespace coterie
