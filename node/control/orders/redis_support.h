#pragma once

#include "base/error.h"
#include "node/common/ring_view.h"
#include "node/control/orders/topology.h"

/// The orders that store a bucket's Redis settings in `next`, the draft of an epoch. Older builds
/// cannot read such an epoch, so these functions store the settings only if all members can.
namespace coterie {

/// Creates a bucket. The nodes' files supply the Redis settings that the order leaves out.
[[nodiscard]] Result<void> create_with_redis(EpochContents& next, Bucket bucket,
                                             const RingView& view);
[[nodiscard]] Result<void> set_with_redis(EpochContents& next, const topology::SetBucket& order,
                                          const RingView& view);
[[nodiscard]] Result<void> adopt_redis(EpochContents& next, const topology::AdoptRedis& order,
                                       const RingView& view);

}  // namespace coterie
