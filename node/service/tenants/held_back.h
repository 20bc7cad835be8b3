#pragma once

#include <cstdint>

#include "base/ids.h"

namespace coterie::tenants {

/// Says how a shard has held back the requests of one bucket. The counts begin at its start.
struct HeldBack {
  BucketId bucket;
  std::uint64_t delayed = 0;       ///< requests that waited, so that other buckets had their share
  std::uint64_t refused = 0;       ///< requests that were refused, because the wait was too long
  std::uint64_t rate_limited = 0;  ///< requests that were refused at the bucket's rate limit
  // The next two fields are true if the shard has held back a request in the last seconds.
  bool is_over_share = false;
  bool is_over_rate = false;
};

}  // namespace coterie::tenants
