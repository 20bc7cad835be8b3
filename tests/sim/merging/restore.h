#pragma once

#include <map>
#include <optional>

#include "client/core/core.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Backs up a bucket of the healed cluster, and restores it into a new one. There, each of the
/// keys in `values` must have its value, or none.
void check_restore(Scene& scene, client::ClientCore& core, BucketId bucket,
                   const std::map<Bytes, std::optional<client::Sibling>>& values);

}  // namespace coterie::sim
