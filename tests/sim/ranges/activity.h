#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Clients append records, fill gaps, overwrite and let records expire. Others scan and delete
/// ranges. A scan must show each record that no delete can have read, and no record that is gone.
[[nodiscard]] std::unique_ptr<Activity> make_ranges(Scene& scene);

}  // namespace coterie::sim
