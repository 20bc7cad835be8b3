#include "ring/partition_marks.h"

#include <algorithm>

namespace coterie {
namespace {

/// Returns the index of the partition's bit in a bitmap of `bytes` bytes. Each bit covers an equal
/// share of the ring.
std::size_t mark_of(PartitionId partition, std::uint32_t partitions, std::size_t bytes) {
  return std::uint64_t{partition.value} * bytes * 8 / partitions;
}

}  // namespace

Bytes mark_partitions(std::span<const PartitionId> marked, std::uint32_t partitions) {
  if (marked.empty()) return {};
  Bytes out(std::min<std::size_t>(partition_marks_bytes, partitions / 8), '\0');
  for (const PartitionId partition : marked) {
    const auto mark = mark_of(partition, partitions, out.size());
    out[mark / 8] = static_cast<char>(out[mark / 8] | 1 << mark % 8);
  }
  return out;
}

bool is_marked(BytesView marks, PartitionId partition, std::uint32_t partitions) {
  if (marks.empty() || partition.value >= partitions) return false;
  const auto mark = mark_of(partition, partitions, marks.size());
  return (static_cast<unsigned char>(marks[mark / 8]) >> mark % 8 & 1) != 0;
}

bool is_marked(const MarkedCopies& copies, NodeId node, PartitionId partition,
               std::uint32_t partitions) {
  const auto found = copies.find(node);
  return found != copies.end() && is_marked(found->second, partition, partitions);
}

}  // namespace coterie
