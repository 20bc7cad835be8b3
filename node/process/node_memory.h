#pragma once

#include <cstdint>

#include "base/env/clock.h"
#include "base/error.h"
#include "base/log.h"
#include "node/common/memory_plan.h"
#include "node/config/config.h"
#include "node/shard/shard_lifecycle.h"

namespace coterie {

/// Fails if limits.memory_bytes is too small for so many shards. 0 shards count as one.
[[nodiscard]] Result<void> check_memory(const Config& config, std::uint32_t shards);
/// Makes the plan for the settings and the cgroup, and logs it. A cgroup that is too small causes
/// only a warning, because a node with little load runs well in it.
[[nodiscard]] MemoryPlan choose_memory_plan(const Config& config, std::uint32_t shards, Log& log);
void apply_memory_plan(const MemoryPlan& plan, ShardLifecycle::Options& options);
/// Returns the memory that the filters of all tables may take.
[[nodiscard]] std::uint64_t filter_memory_bytes(const MemoryPlan& plan);
/// Returns the memory that the hash indexes of all tables may take.
[[nodiscard]] std::uint64_t index_memory_bytes(const MemoryPlan& plan);
/// Gives the shard a MemoryBrake for this process, if its plan has a limit.
void add_memory_brake(Shard::Options& shard, const Clock& clock, Log& log);

/// Gives freed memory back to the operating system. Otherwise the allocator would keep some of it
/// for later use. This works with jemalloc and with glibc's allocator. May be called from any
/// thread. Takes milliseconds.
void give_back_idle_memory();

}  // namespace coterie
