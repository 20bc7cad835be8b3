#pragma once

#include <cstddef>
#include <cstdint>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "base/limits/s3_limits.h"
#include "base/limits/transaction_limits.h"
#include "node/common/cgroup.h"

namespace coterie {

/// The sizes of one shard's buffers (docs/guides/sizing.md). The defaults hold for a node without a
/// limit. No size decides which requests are valid, so the nodes of a cluster may differ.
struct MemoryPlan {
  std::uint64_t node_bytes = 0;   ///< the limit of the whole node; 0 if it has none
  std::uint64_t brake_bytes = 0;  ///< the process refuses requests above this size (MemoryBrake)

  std::size_t overlay_bytes = limits::overlay_bytes;
  std::size_t overlay_records = limits::overlay_records;
  std::size_t checkpoint_entries = limits::checkpoint_part_entries;
  std::size_t in_flight_bytes = limits::in_flight_bytes_a_shard;
  std::size_t requests = limits::in_flight_requests_a_shard;
  std::size_t operations = limits::operations_a_shard;
  std::size_t waiting_puts = limits::waiting_puts_a_shard;
  std::size_t request_ids = limits::request_ids_a_shard;
  std::size_t borrowed_bytes = limits::transaction_bytes_a_shard;
  std::size_t parked_bytes = limits::fetch_frame_bytes_a_shard;
  std::size_t link_bytes = SIZE_MAX;  ///< the requests that one link to a peer may queue
  std::size_t unread_bytes = limits::unread_bytes_a_shard;
  /// While the Redis connections hold more than this, those with large commands take turns.
  std::size_t redis_calm_bytes = SIZE_MAX;
  std::size_t redis_bytes = limits::redis_shard_bytes;
  std::size_t channel_bytes = limits::redis_channel_bytes_a_shard;
  std::size_t broadcast_bytes = limits::redis_broadcast_bytes_a_shard;
  std::size_t expiry_bytes = limits::redis_expiry_bytes_a_shard;
  /// The order in which the keys of the buckets that evict were used.
  std::size_t recency_bytes = 128U << 20;
  std::size_t s3_slots = limits::s3_slots_a_shard;
  std::size_t s3_blocks = limits::s3_blocks_a_shard;
};

/// Returns the least memory that a node with so many shards needs.
[[nodiscard]] std::uint64_t least_memory_bytes(std::uint32_t shards);
/// Returns the number of shards of a new node that may run on `cores` cores.
[[nodiscard]] std::uint16_t default_shards(unsigned cores, const CgroupLimits& most);
/// Divides a node's memory. With less than least_memory_bytes(), the buffers shrink no further.
[[nodiscard]] MemoryPlan plan_memory(std::uint64_t node_bytes, std::uint32_t shards);

}  // namespace coterie
