#pragma once

#include <functional>
#include <vector>

#include "base/error.h"
#include "base/ids.h"

namespace coterie::redis {

/// Asks the control loop to delete the Redis keys of these buckets at one moment. Any thread may
/// call it, and `done` runs on the control loop. Returns false if the node is too busy.
using OrderFlush =
    std::function<bool(std::vector<BucketId> buckets, std::function<void(Result<void>)> done)>;

}  // namespace coterie::redis
