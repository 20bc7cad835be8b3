#pragma once

#include <cstdint>

#include "base/ids.h"

namespace coterie::tenants {

/// Counts the requests of one bucket that a shard has held back since the node started.
struct HeldBack {
  BucketId bucket;
  std::uint64_t delayed = 0;       ///< requests that waited, so that other buckets had their share
  std::uint64_t refused = 0;       ///< requests that were refused, so that others had their share
  std::uint64_t rate_limited = 0;  ///< requests that were refused at the bucket's rate limit
  // The next two fields are true if the shard has held back a request in the last seconds.
  bool is_over_share = false;
  bool is_over_rate = false;
};

}  // namespace coterie::tenants
