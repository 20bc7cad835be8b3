#pragma once

#include <cstdint>
#include <vector>

#include "node/control/orders/node_facts.h"
#include "node/shard/shard.h"

namespace coterie {

struct ShardSizes {
  /// Empty if measure() was called without `with_partitions`.
  std::vector<PartitionBytes> partitions = {};
  std::uint64_t bytes = 0;
  /// The measured rate at which the shard receives streamed partitions.
  std::uint64_t stream_bytes_a_second = 0;
  /// See NodeSizes::request_counts.
  std::vector<RequestCounts> request_counts = {};
  ShardIndex shard = {};
  /// The number of hints with records that the shard keeps as a fallback.
  std::uint64_t kept_writes = 0;
};

[[nodiscard]] ShardSizes measure(const Shard& shard, bool with_partitions);
/// Adds up the sizes of all shards. The result's free disk space is left unset.
[[nodiscard]] NodeSizes sum_of(const std::vector<ShardSizes>& shards);
/// If a disk has failed or hangs, returns the writes that the other shards keep as a fallback.
[[nodiscard]] std::uint64_t kept_writes(const std::vector<ShardSizes>& shards,
                                        const DiskTrouble& disks);

}  // namespace coterie
