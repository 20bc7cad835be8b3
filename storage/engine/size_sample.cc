#include "storage/engine/size_sample.h"

#include <algorithm>
#include <cstddef>

#include "storage/engine/size_limits.h"

namespace coterie {
namespace {

/// The leaves of one kind. Their records are numbered in the order of the leaves.
struct LeafGroup {
  std::uint64_t records = 0;
  std::uint64_t leaves = 0;
  std::uint64_t passed = 0;  // the records in the leaves before the next one

  /// Returns the weight of the next ordinary leaf. Adjacent leaves are chosen, because they share
  /// their pages on the disk.
  std::uint64_t weigh_ordinary(std::uint64_t leaf_records) {
    constexpr std::uint64_t place_records =
        limits::size_sample_records / limits::size_sample_places;
    const std::uint64_t stride = std::max(place_records, records / limits::size_sample_places);
    const bool is_chosen = passed % stride < place_records;
    passed += leaf_records;
    return is_chosen ? leaf_records : 0;
  }

  /// Returns the weight of the next crowded leaf. Its chance to be chosen grows with its records.
  std::uint64_t weigh_crowded(std::uint64_t leaf_records) {
    if (leaves <= limits::size_sample_places) return leaf_records;
    const std::uint64_t stride = records / limits::size_sample_places;
    const std::uint64_t places_before = passed / stride;
    passed += leaf_records;
    return (passed / stride - places_before) * stride;
  }
};

}  // namespace

std::vector<SampledLeaf> sample_leaves(const PartitionTree& tree) {
  LeafGroup ordinary;
  LeafGroup crowded;
  for (std::size_t index = 0; index < tree.leaves(); ++index) {
    const std::uint64_t records = tree.leaf(index).records;
    LeafGroup& group = records > limits::size_leaf_records ? crowded : ordinary;
    group.records += records;
    group.leaves += 1;
  }
  std::vector<SampledLeaf> out;
  std::uint64_t chosen = 0;
  for (std::size_t index = 0; index < tree.leaves(); ++index) {
    const std::uint64_t records = tree.leaf(index).records;
    if (records == 0) continue;
    const bool is_crowded = records > limits::size_leaf_records;
    const std::uint64_t weight =
        is_crowded ? crowded.weigh_crowded(records) : ordinary.weigh_ordinary(records);
    if (weight == 0) continue;
    if (!is_crowded) chosen += records;
    out.push_back({tree.range_of(tree.depth(), index), records, static_cast<double>(weight)});
  }
  for (SampledLeaf& leaf : out) {
    if (leaf.records > limits::size_leaf_records) continue;
    leaf.weight *= static_cast<double>(ordinary.records) / static_cast<double>(chosen);
  }
  return out;
}

}  // namespace coterie
