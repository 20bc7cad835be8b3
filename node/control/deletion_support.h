#pragma once

#include "base/error.h"
#include "node/control/membership.h"
#include "ring/epoch.h"

namespace coterie {

/// Returns true if only builds with wire::bucket_deletion_feature can read the epoch.
[[nodiscard]] bool needs_deletion_support(const EpochContents& epoch);

/// Checks that all members of `epoch` can follow when a bucket is deleted or restored. A member
/// that is away is judged by the build that it last ran. Errors: refused.
[[nodiscard]] Result<void> check_deletion_support(const EpochContents& epoch,
                                                  const Membership& members);

}  // namespace coterie
