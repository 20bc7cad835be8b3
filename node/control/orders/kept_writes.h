#pragma once

#include <string>

#include "node/control/orders/node_survey.h"
#include "ring/plan/plan.h"

/// A plan removes a node with a bad disk as if it were dead. Its healthy shards may still hold the
/// hints of acknowledged sloppy writes. They can deliver these only while the node is a member.
namespace coterie {

/// Returns a message if the plan removes a node with such hints. Otherwise returns an empty string.
[[nodiscard]] std::string kept_writes_problem(const plan::Plan& plan,
                                              const FactsByAddress& answers);

}  // namespace coterie
