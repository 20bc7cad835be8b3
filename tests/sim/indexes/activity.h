#pragma once

#include <memory>

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Clients write JSON values, sets and maps, and query them. Meanwhile an operator creates and
/// drops the indexes. A query must return what gets would have found. Linearizable buckets get
/// JSON values, also from transactions and with expiries.
[[nodiscard]] std::unique_ptr<Activity> make_indexes(Scene& scene, BucketKind kind);

}  // namespace coterie::sim
