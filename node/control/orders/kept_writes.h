#pragma once

#include <cstdint>
#include <string>

#include "node/control/orders/node_survey.h"
#include "ring/plan/plan.h"

/// A node with a bad disk is removed like a dead one. But its sound shards may still keep
/// acknowledged writes as a fallback, and can hand them over only while the node is a member.
namespace coterie {

/// Adds the number of such writes to the sizes of a node with a bad disk. The number takes the
/// place of the highest possible partition's size. If the ring has that partition, plans take its
/// size from the other owners.
void add_kept_writes(NodeSizes& sizes, std::uint64_t writes);

/// Says which of these writes the plan would give up. Returns an empty string if there are none.
[[nodiscard]] std::string kept_writes_problem(const plan::Plan& plan,
                                              const FactsByAddress& answers);

}  // namespace coterie
