#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Lets clients race for the same records, in a bucket of each resolver. They read, put and delete
/// with and without contexts, and delete ranges. They use the SDK, and the HTTP port's code for
/// records in each node, whether it owns the key or not. A RaceJournal judges each record.
///
/// In an episode `node_away`, they also put keys that nobody else uses. These puts must succeed.
[[nodiscard]] std::unique_ptr<Activity> make_races(Scene& scene);

}  // namespace coterie::sim
