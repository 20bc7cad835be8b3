#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Backs a bank up again and again. Each backup builds on the last, and must be of one moment.
[[nodiscard]] std::unique_ptr<Activity> make_backups(Scene& scene);

}  // namespace coterie::sim
