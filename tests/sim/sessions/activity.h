#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Sessions write their own keys, and read all keys with R = 1, by gets, ranges and queries. They
/// move between two clients, which lie in different sites if the run has sites. No session may read
/// an older version than it has read or written. In the healed cluster, reads must get cheap again.
[[nodiscard]] std::unique_ptr<Activity> make_sessions(Scene& scene);

}  // namespace coterie::sim
