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
};

[[nodiscard]] ShardSizes measure(const Shard& shard, bool with_partitions);
/// Adds up the sizes of all shards. The result's free disk space is left unset.
[[nodiscard]] NodeSizes sum_of(const std::vector<ShardSizes>& shards);

}  // namespace coterie
