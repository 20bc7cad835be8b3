#pragma once

#include <string>

#include "node/control/orders/node_survey.h"
#include "ring/plan/plan.h"

/// A node with a bad disk is removed like a dead one. But its sound shards may still keep
/// acknowledged writes as a fallback, and can hand them over only while the node is a member.
namespace coterie {

/// Says which of these writes the plan would give up. Returns an empty string if there are none.
[[nodiscard]] std::string kept_writes_problem(const plan::Plan& plan,
                                              const FactsByAddress& answers);

}  // namespace coterie
