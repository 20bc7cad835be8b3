#include "node/process/node_memory.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <memory>
#include <string>

#include "node/common/memory_brake.h"

// Provided by jemalloc. The function's address is null if the program is not linked with jemalloc.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, std::size_t* old_bytes,
                                     void* new_value, std::size_t new_bytes);

namespace coterie {
namespace {

std::string whole_mib(std::uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

std::string memory_need(std::uint32_t shards) {
  const std::uint64_t bytes = least_memory_bytes(shards);
  return "a node with " + std::to_string(shards) + (shards == 1 ? " shard" : " shards") +
         " needs at least " + std::to_string(bytes) + " bytes (" + whole_mib(bytes) + ")";
}

/// Returns the resident memory without the pages of files, or 0 if it is unknown.
std::uint64_t anonymous_memory_bytes() {
  std::uint64_t mapped = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> mapped >> resident >> of_files;
  return (resident - of_files) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

std::uint64_t usable_bytes(const MemoryPlan& plan) {
  if (plan.node_bytes != 0) return plan.node_bytes;
  return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
}

}  // namespace

Result<void> check_memory(const Config& config, std::uint32_t shards) {
  const std::uint64_t stated = config.limits.memory_bytes;
  shards = std::max(shards, 1U);
  if (stated == 0 || stated >= least_memory_bytes(shards)) return {};
  return fail(ErrorCode::invalid_argument,
              "limits.memory_bytes is " + std::to_string(stated) + ", but " + memory_need(shards) +
                  "; raise it" + (shards > 1 ? ", or use a new node with fewer node.shards" : ""));
}

MemoryPlan choose_memory_plan(const Config& config, std::uint32_t shards, Log& log) {
  const std::uint64_t stated = config.limits.memory_bytes;
  const std::uint64_t of_cgroup = cgroup_limits().memory_bytes;
  MemoryPlan plan = plan_memory(stated != 0 ? stated : of_cgroup, shards);
  if (plan.node_bytes == 0 || config.stated.contains("limits.in_flight_bytes")) {
    plan.in_flight_bytes = config.limits.in_flight_bytes;
    plan.link_bytes = std::max(plan.link_bytes, plan.in_flight_bytes / 2 * 3);
  }
  if (of_cgroup != 0 && of_cgroup < std::max(stated, least_memory_bytes(shards))) {
    log.warn("node", "the cgroup allows only " + whole_mib(of_cgroup) + ", but " +
                         (stated != 0 ? "limits.memory_bytes is " + whole_mib(stated)
                                      : memory_need(shards)) +
                         "; the kernel may end this node under load, so raise the cgroup's limit");
  }
  const char* source = stated != 0 ? " (limits.memory_bytes)" : " (the cgroup's limit)";
  log.info("node",
           "memory: " + (plan.node_bytes == 0 ? "no limit" : whole_mib(plan.node_bytes) + source) +
               "; each shard has overlays of " + whole_mib(plan.overlay_bytes) + ", " +
               whole_mib(plan.in_flight_bytes) + " for " + std::to_string(plan.requests) +
               " requests in progress, and " + std::to_string(plan.s3_slots) + " slots for S3");
  return plan;
}

void apply_memory_plan(const MemoryPlan& plan, ShardLifecycle::Options& options) {
  if (plan.node_bytes == 0) return;
  options.store.overlay_bytes = plan.overlay_bytes;
  options.store.overlay_records = plan.overlay_records;
  options.store.checkpoint_part = plan.checkpoint_entries;
  Shard::Options& shard = options.shard;
  shard.memory = plan;
  shard.admission.bytes_a_shard = plan.in_flight_bytes;
  shard.admission.requests_a_shard = plan.requests;
  shard.coordinator.held_bytes = plan.in_flight_bytes;
  shard.coordinator.borrowed_bytes = plan.borrowed_bytes;
  shard.coordinator.operations = plan.operations;
  shard.coordinator.waiting_puts = plan.waiting_puts;
  shard.coordinator.remembered_requests = plan.request_ids;
}

std::uint64_t filter_memory_bytes(const MemoryPlan& plan) {
  // The filter of small records takes a hundredth of their size. So a tenth is enough for ten times
  // more data than memory.
  return usable_bytes(plan) / 10;
}

std::uint64_t index_memory_bytes(const MemoryPlan& plan) {
  // The index of small records takes about this share of their size. So it covers as many of them
  // as fit into memory.
  return usable_bytes(plan) / 32;
}

void add_memory_brake(Shard::Options& shard, const Clock& clock, Log& log) {
  const MemoryPlan& plan = shard.memory;
  if (plan.node_bytes == 0) return;
  const auto warn = [&log, most = plan.node_bytes](std::uint64_t used) {
    log.warn("node", "this node uses " + whole_mib(used) + " of its " + whole_mib(most) +
                         ", so it refuses some requests; give it more memory if this repeats");
  };
  const auto brake = std::make_shared<MemoryBrake>(
      plan.brake_bytes,
      MemoryBrake::Process{
          .used_bytes = anonymous_memory_bytes, .give_back = give_back_idle_memory, .warn = warn});
  shard.memory_gauge = {
      [brake, &clock] { return brake->is_on(clock.now()); },
      [brake, &clock](std::size_t bytes) { return brake->has_room_for(bytes, clock.now()); }};
}

void give_back_idle_memory() {
  if (mallctl != nullptr) {
    // Tell jemalloc to release its unused pages. The index 4096 stands for all arenas.
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
  } else {
    ::malloc_trim(0);
  }
}

}  // namespace coterie
