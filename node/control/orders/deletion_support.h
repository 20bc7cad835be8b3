#pragma once

#include "base/error.h"
#include "node/control/members/membership.h"
#include "ring/epoch.h"

namespace coterie {

/// Returns true if only builds with wire::bucket_deletion_feature can read the epoch.
[[nodiscard]] bool needs_deletion_support(const EpochContents& epoch);

/// Checks that all members of `epoch` run a version that supports deleting and restoring buckets.
/// For a member that is down, its last known version is checked. Errors: refused.
[[nodiscard]] Result<void> check_deletion_support(const EpochContents& epoch,
                                                  const Membership& members);

}  // namespace coterie
