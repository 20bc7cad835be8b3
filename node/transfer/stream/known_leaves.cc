#include "node/transfer/stream/known_leaves.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"

namespace coterie::transfer {
namespace {

std::size_t cells_of(unsigned level) {
  return std::size_t{1} << (4 * level);
}

/// `bound` must not lie before the tree's partition. If it lies after the partition, the result is
/// the last leaf.
std::size_t leaf_at(const PartitionTree& tree, BytesView bound) {
  const Token token = token_of_bound(bound);
  const Bytes end = tree.range_of(0, 0).to;
  const bool is_after = !end.empty() && token.value >= token_of_bound(end).value;
  return is_after ? tree.leaves() - 1 : tree.leaf_of(token);
}

}  // namespace

void add_known_leaves(const PartitionTree& tree, wire::StreamBatch& request) {
  const std::size_t count = std::min(tree.leaves(), limits::stream_leaves);
  const std::size_t first = request.from.empty() ? 0 : leaf_at(tree, request.from) / count * count;
  request.depth = static_cast<std::uint8_t>(tree.depth());
  request.first_leaf = static_cast<std::uint32_t>(first);
  for (std::size_t at = first; at < first + count; ++at) {
    request.leaves.push_back(tree.leaf(at).hash);
  }
}

UnknownRanges unknown_ranges(const PartitionTree* tree, const KeyRange& rest,
                             const wire::StreamBatch& request) {
  if (!rest.to.empty() && rest.from >= rest.to) return {};
  UnknownRanges all{.ranges = {rest}, .reach = {}};
  if (tree == nullptr || !request.takes_reach || request.depth > tree_depth_most) return all;
  // The trees are compared at the depth of the shallower one.
  const unsigned level = std::min<unsigned>(request.depth, tree->depth());
  const std::size_t theirs_a_cell = cells_of(request.depth - level);
  const std::size_t ours_a_cell = cells_of(tree->depth() - level);
  const std::size_t first = leaf_at(*tree, rest.from) / ours_a_cell;
  const std::size_t end =
      std::min((request.first_leaf + request.leaves.size()) / theirs_a_cell, cells_of(level));
  if (first * theirs_a_cell < request.first_leaf || first >= end) return all;
  UnknownRanges out;
  std::uint64_t records = 0;
  for (std::size_t cell = first; cell < end && records < limits::stream_batch_records; ++cell) {
    TreeCell ours;
    for (std::size_t i = 0; i < ours_a_cell; ++i) ours += tree->leaf(cell * ours_a_cell + i);
    std::uint64_t theirs = 0;
    for (std::size_t i = 0; i < theirs_a_cell; ++i) {
      theirs ^= request.leaves[cell * theirs_a_cell + i - request.first_leaf];
    }
    KeyRange keys = tree->range_of(level, cell);
    out.reach = keys.to == rest.to ? Bytes() : keys.to;
    if (ours.hash == theirs || (theirs != 0 && is_planted("skip filled leaves"))) continue;
    records += ours.records;
    if (!out.ranges.empty() && out.ranges.back().to == keys.from) {
      out.ranges.back().to = std::move(keys.to);
    } else {
      out.ranges.push_back({.from = std::max(keys.from, rest.from), .to = std::move(keys.to)});
    }
  }
  return out;
}

}  // namespace coterie::transfer
