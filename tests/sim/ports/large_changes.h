#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Nodes add 1 to all records of two registers, or read them, as large changes with tiny pages. The
/// records must always be equal, and each addition must count once.
[[nodiscard]] std::unique_ptr<Activity> make_large_changes(Scene& scene);

}  // namespace coterie::sim
