#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/error.h"
#include "node/control/orders/node_survey.h"
#include "ring/epoch.h"

/// Nodes running older versions reject an epoch that has a linearizable bucket. These functions
/// make sure that a cluster never has both an old node and a linearizable bucket.
namespace coterie {

/// Checks whether the node that `facts` describes can become a member. Returns `refused` if the
/// epoch has a linearizable bucket and the node's version does not support such buckets.
[[nodiscard]] Result<void> check_newcomer_knows(const NodeFacts& facts, const Epoch& epoch);

/// Checks that all members support linearizable buckets. `answers` has what each member reported
/// about itself. The error `refused` names the nodes that must be upgraded or started first.
[[nodiscard]] Result<void> check_members_know(std::span<const Member> members,
                                              const FactsByAddress& answers);

/// Checks that all members support `feature` (base/wire/feature_bits.h). If not, the error message
/// begins with `why`.
[[nodiscard]] Result<void> check_members_know(std::span<const Member> members,
                                              const FactsByAddress& answers, std::uint64_t feature,
                                              std::string why);

}  // namespace coterie
