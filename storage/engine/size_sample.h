#pragma once

#include <cstdint>
#include <vector>

#include "storage/records/key.h"
#include "storage/records/merkle_tree.h"

namespace coterie {

/// A leaf of a Merkle tree whose records are read to estimate the size of its partition.
struct SampledLeaf {
  KeyRange range;
  std::uint64_t records = 0;
  /// The number of the partition's records for which this leaf stands.
  double weight = 0;
};

/// Chooses leaves with about limits::size_sample_records records, spread over the partition. A
/// smaller partition is read whole.
///
/// The records of one partition key share a leaf, and may be much larger or smaller than the
/// others. So leaves with more than limits::size_leaf_records records are sampled separately.
[[nodiscard]] std::vector<SampledLeaf> sample_leaves(const PartitionTree& tree);

}  // namespace coterie
