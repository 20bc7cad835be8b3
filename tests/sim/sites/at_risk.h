#pragma once

#include <string>
#include <vector>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// Returns the seconds at risk that a member shows for its own site.
[[nodiscard]] Duration shown_at_risk(const SimNode& node);

/// Returns the age of the oldest acknowledged put that the stores of only this site hold. It leaves
/// out the puts of the seconds before one of the `crashes`, because their coordinator may have
/// forgotten them. All nodes must be ready.
[[nodiscard]] Duration truly_at_risk(Cluster& cluster, const Epoch& epoch, const std::string& site,
                                     const History& history, const Workload& workload,
                                     const std::vector<Instant>& crashes);

}  // namespace coterie::sim
