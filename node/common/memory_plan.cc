#include "node/common/memory_plan.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace coterie {
namespace memory_sizes {
namespace {

constexpr std::uint64_t kib = 1U << 10;
constexpr std::uint64_t mib = 1U << 20;

/// The program, its threads, the admin port and the hash of a password need this much.
constexpr std::uint64_t base_bytes = 64 * mib;
constexpr std::uint64_t shard_bytes_least = 64 * mib;
/// A new node gets no more shards than can have this much each.
constexpr std::uint64_t shard_bytes_usual = 192 * mib;

/// A size is the shard's share of the memory, divided by `divisor`. It lies between `least` and its
/// default.
struct Row {
  std::size_t MemoryPlan::*size;
  std::uint64_t divisor;
  std::uint64_t least = 1;
};

// The rows add up to more than the share, because a load seldom fills all buffers at once. If one
// does, the brake holds it back.
constexpr auto rows = std::to_array<Row>({
    // A shard holds up to four overlays, and the log has a copy of their unwritten part.
    {&MemoryPlan::overlay_bytes, 24},
    {&MemoryPlan::overlay_records, 4 * kib},
    {&MemoryPlan::checkpoint_entries, 8 * kib},
    {&MemoryPlan::in_flight_bytes, 12},
    // The next four count slots of tables that never shrink. Blocked clients must leave room for
    // the writes that wake them.
    {&MemoryPlan::requests, 48 * kib, limits::register_watches + 2000},
    {&MemoryPlan::operations, 12 * kib, limits::register_watches + 2000},
    {&MemoryPlan::waiting_puts, 48 * kib},
    {&MemoryPlan::request_ids, 3 * kib},
    {&MemoryPlan::borrowed_bytes, 6},
    {&MemoryPlan::parked_bytes, 12},
    // This exceeds the bytes in flight, so only a peer that lags behind the quorum fills its link.
    {&MemoryPlan::link_bytes, 8, limits::record_bytes + 2 * mib},
    {&MemoryPlan::redis_calm_bytes, 12},
    // The next two close connections, so they leave room for the largest command or answer.
    {&MemoryPlan::unread_bytes, 4, limits::peer_queue_bytes},
    {&MemoryPlan::redis_bytes, 4, 5 * limits::redis_command_bytes},
    {&MemoryPlan::channel_bytes, 24},
    {&MemoryPlan::broadcast_bytes, 24, 2 * limits::redis_message_bytes},
    {&MemoryPlan::expiry_bytes, 24},
    {&MemoryPlan::recency_bytes, 12},
    {&MemoryPlan::s3_slots, 16 * mib},
    {&MemoryPlan::s3_blocks, 24 * mib},
});

}  // namespace
}  // namespace memory_sizes

std::uint64_t least_memory_bytes(std::uint32_t shards) {
  return memory_sizes::base_bytes + shards * memory_sizes::shard_bytes_least;
}

std::uint16_t default_shards(unsigned cores, const CgroupLimits& most) {
  std::uint64_t shards = std::min(cores, limits::shards_default_most);
  if (most.cores > 0) shards = std::min(shards, static_cast<std::uint64_t>(std::ceil(most.cores)));
  if (most.memory_bytes > 0) {
    const auto rest = most.memory_bytes - std::min(most.memory_bytes, memory_sizes::base_bytes);
    shards = std::min(shards, rest / memory_sizes::shard_bytes_usual);
  }
  return static_cast<std::uint16_t>(std::max<std::uint64_t>(shards, 1));
}

MemoryPlan plan_memory(std::uint64_t node_bytes, std::uint32_t shards) {
  if (node_bytes == 0) return {};
  const std::uint64_t planned = std::max(node_bytes, least_memory_bytes(shards));
  // The last quarter is for requests that have begun, and for the kernel's sockets and file cache.
  MemoryPlan plan{.node_bytes = node_bytes, .brake_bytes = node_bytes / 4 * 3};
  const std::uint64_t share = (planned - memory_sizes::base_bytes) / shards;
  for (const auto& [size, divisor, least] : memory_sizes::rows) {
    plan.*size = std::clamp<std::uint64_t>(share / divisor, least, plan.*size);
  }
  return plan;
}

}  // namespace coterie
