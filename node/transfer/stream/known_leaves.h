#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/wire/messages_changes.h"
#include "storage/records/key.h"
#include "storage/records/merkle_tree.h"

/// Lets a stream skip what its receiver has already. The request names the hashes of the
/// receiver's Merkle leaves, with all 64 bits. If the source's leaf has the same hash, the receiver
/// has all records of that leaf, and the source sends none of them.
namespace coterie::transfer {

/// Adds to `request` the leaves of the receiver's tree around the key `request.from`.
void add_known_leaves(const PartitionTree& tree, wire::StreamBatch& request);

struct UnknownRanges {
  std::vector<KeyRange> ranges;  ///< in ascending order
  Bytes reach;                   ///< where the next request must begin; empty at the end
};
/// Returns the next parts of `rest` that the source must read, with about enough records for one
/// batch. `rest` reaches from the request's first key to the end of the partition. `tree` is that
/// of the source, and may be null.
[[nodiscard]] UnknownRanges unknown_ranges(const PartitionTree* tree, const KeyRange& rest,
                                           const wire::StreamBatch& request);

}  // namespace coterie::transfer
