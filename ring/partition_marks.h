#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>

#include "base/bytes.h"
#include "base/ids.h"

namespace coterie {

inline constexpr std::size_t partition_marks_bytes = 128;

/// Encodes a set of partitions as a small bitmap, for gossip. If there are more partitions than
/// bits, neighbouring partitions share a bit, so marking one marks them all. An empty set is
/// encoded as an empty string.
[[nodiscard]] Bytes mark_partitions(std::span<const PartitionId> marked, std::uint32_t partitions);
/// The encoded set of all partitions, for any number of partitions.
inline constexpr BytesView all_partitions = "\xff";

/// Returns true if the partition is in the encoded set. `marks` may come from an untrusted source.
[[nodiscard]] bool is_marked(BytesView marks, PartitionId partition, std::uint32_t partitions);

/// A set of copies: for each node, a bitmap of partitions as mark_partitions() encodes it.
using MarkedCopies = std::map<NodeId, Bytes>;
[[nodiscard]] bool is_marked(const MarkedCopies& copies, NodeId node, PartitionId partition,
                             std::uint32_t partitions);

}  // namespace coterie
