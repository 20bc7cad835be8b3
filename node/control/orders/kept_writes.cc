#include "node/control/orders/kept_writes.h"

#include <algorithm>

namespace coterie {

std::string kept_writes_problem(const plan::Plan& plan, const FactsByAddress& answers) {
  for (const auto& [address, answer] : answers) {
    if (!answer || !std::ranges::binary_search(plan.removed, answer->node)) continue;
    if (answer->sizes.kept_writes == 0) continue;
    return "the sound shards of node " + short_name(answer->node) +
           " keep acknowledged writes of sloppy buckets for other nodes (" +
           std::to_string(answer->sizes.kept_writes) +
           " hints), which would be lost; let it hand them over first (`cluster-admin handoff` "
           "says what they wait for)";
  }
  return {};
}

}  // namespace coterie
