#pragma once

#include <string>
#include <vector>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// Returns the seconds at risk that a member shows for its own site.
[[nodiscard]] Duration shown_at_risk(const SimNode& node);

/// Returns false if the member says that more writes of its site may be at risk than it shows.
[[nodiscard]] bool is_at_risk_complete(const SimNode& node);

/// Returns the age of the oldest acknowledged put, or change of a register, that the stores of only
/// this site hold. It leaves out those of the seconds before one of the `crashes`, because their
/// coordinator may have forgotten them. Pass no crashes to judge a figure that is complete. All
/// owners must be ready.
[[nodiscard]] Duration truly_at_risk(Cluster& cluster, const Epoch& epoch, const std::string& site,
                                     const History& history, const Workload& workload,
                                     const std::vector<Instant>& crashes);

}  // namespace coterie::sim
