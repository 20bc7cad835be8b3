#include "node/control/orders/kept_writes.h"

#include <algorithm>

#include "base/limits.h"

namespace coterie {
namespace {

constexpr std::uint32_t kept_writes_entry = limits::partitions_most - 1;

bool has_kept_writes_entry(const NodeSizes& sizes) {
  return !sizes.partitions.empty() && sizes.partitions.back() == kept_writes_entry;
}

}  // namespace

void add_kept_writes(NodeSizes& sizes, std::uint64_t writes) {
  if (!has_kept_writes_entry(sizes)) {
    sizes.partitions.push_back(kept_writes_entry);
    sizes.partition_bytes.push_back(0);
  }
  sizes.partition_bytes.back() = writes;
}

std::string kept_writes_problem(const plan::Plan& plan, const FactsByAddress& answers) {
  for (const auto& [address, answer] : answers) {
    if (!answer || !std::ranges::binary_search(plan.removed, answer->node)) continue;
    const NodeSizes& sizes = answer->sizes;
    if (!has_kept_writes_entry(sizes) || sizes.partition_bytes.back() == 0) continue;
    return "the sound shards of node " + short_name(answer->node) +
           " keep acknowledged writes of sloppy buckets for other nodes (" +
           std::to_string(sizes.partition_bytes.back()) +
           " hints), which would be lost; let it hand them over first (`cluster-admin handoff` "
           "says what they wait for)";
  }
  return {};
}

}  // namespace coterie
