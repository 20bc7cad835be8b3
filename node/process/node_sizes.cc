#include "node/process/node_sizes.h"

#include <algorithm>
#include <iterator>
#include <map>

namespace coterie {

ShardSizes measure(const Shard& shard, bool with_partitions) {
  const auto status = shard.status();
  ShardSizes out{.bytes = status.store.data_bytes() + status.store.overlay_bytes,
                 .stream_bytes_a_second = status.streams.bytes_a_second_measured,
                 .shard = status.shard,
                 .kept_writes = status.handoff.hints(transfer::HintKind::record)};
  if (!with_partitions) return out;
  out.partitions = shard.partition_bytes();
  const auto& counted = shard.meter().by_partition();
  for (std::uint32_t partition = 0; partition < counted.size(); ++partition) {
    const auto [led, free, writes] = counted[partition];
    if (led + free != 0) out.request_counts.push_back({PartitionId{partition}, led, free, writes});
  }
  return out;
}

NodeSizes sum_of(const std::vector<ShardSizes>& shards) {
  NodeSizes out;
  std::map<PartitionId, std::uint64_t> bytes_of;
  for (const auto& shard : shards) {
    out.data_bytes += shard.bytes;
    out.stream_bytes_a_second += shard.stream_bytes_a_second;
    std::ranges::copy(shard.request_counts, std::back_inserter(out.request_counts));
    for (const auto& [partition, bytes] : shard.partitions) bytes_of[partition] = bytes;
  }
  for (const auto& [partition, bytes] : bytes_of) {
    out.partitions.push_back(partition.value);
    out.partition_bytes.push_back(bytes);
  }
  // Only one shard coordinates a partition, so no partition appears twice.
  std::ranges::sort(out.request_counts, {}, &RequestCounts::partition);
  return out;
}

std::uint64_t kept_writes(const std::vector<ShardSizes>& shards, const DiskTrouble& disks) {
  const std::uint64_t bad = disks.failed | disks.hung;
  if (bad == 0) return 0;
  std::uint64_t writes = 0;
  for (const ShardSizes& each : shards) {
    if ((bad >> each.shard.value & 1) == 0) writes += each.kept_writes;
  }
  return writes;
}

}  // namespace coterie
