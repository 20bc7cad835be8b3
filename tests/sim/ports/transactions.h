#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// While one node is slow, all nodes run transactions over the same keys through the ports' client.
/// At a healthy node, no transaction may fail or take much more than a second.
[[nodiscard]] std::unique_ptr<Activity> make_port_transactions(Scene& scene);

}  // namespace coterie::sim
