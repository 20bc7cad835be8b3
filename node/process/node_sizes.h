#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "node/control/orders/node_facts.h"
#include "node/shard/shard.h"

namespace coterie {

struct ShardSizes {
  /// The number of records in each partition. Empty if measure() was called without
  /// `with_partitions`.
  std::vector<std::pair<PartitionId, std::uint64_t>> records;
  std::uint64_t bytes = 0;
  /// The measured rate at which the shard receives streamed partitions.
  std::uint64_t stream_bytes_a_second = 0;
  /// See NodeSizes::request_counts.
  std::vector<RequestCounts> request_counts = {};
};

[[nodiscard]] ShardSizes measure(const Shard& shard, bool with_partitions);
/// Adds up the sizes of all shards. The result's free disk space is left unset. Partition sizes are
/// estimated by dividing the bytes in a shard's table and overlay evenly among its records.
[[nodiscard]] NodeSizes sum_of(const std::vector<ShardSizes>& shards);

}  // namespace coterie
