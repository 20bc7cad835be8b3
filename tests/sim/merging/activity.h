#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Clients add to shared counters, sets and maps, remove from them, and let some expire. Each
/// acknowledged addition must count once, until a removal has seen it.
[[nodiscard]] std::unique_ptr<Activity> make_merging(Scene& scene);

}  // namespace coterie::sim
