#include "node/process/node_sizes.h"

#include <map>

namespace coterie {

ShardSizes measure(const Shard& shard, bool with_partitions) {
  const auto status = shard.status();
  ShardSizes out{.records = {},
                 .bytes = status.store.data_bytes() + status.store.overlay_bytes,
                 .stream_bytes_a_second = status.streams.bytes_a_second_measured};
  if (with_partitions) out.records = shard.partition_records();
  return out;
}

NodeSizes sum_of(const std::vector<ShardSizes>& shards) {
  NodeSizes out;
  std::map<PartitionId, std::uint64_t> bytes_of;
  for (const auto& shard : shards) {
    out.data_bytes += shard.bytes;
    out.stream_bytes_a_second += shard.stream_bytes_a_second;
    std::uint64_t records = 0;
    for (const auto& [partition, count] : shard.records) records += count;
    for (const auto& [partition, count] : shard.records) {
      const auto share = static_cast<double>(count) / static_cast<double>(records);
      bytes_of[partition] = static_cast<std::uint64_t>(static_cast<double>(shard.bytes) * share);
    }
  }
  for (const auto& [partition, bytes] : bytes_of) {
    out.partitions.push_back(partition.value);
    out.partition_bytes.push_back(bytes);
  }
  return out;
}

}  // namespace coterie
