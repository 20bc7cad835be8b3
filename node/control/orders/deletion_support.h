#pragma once

#include <cstdint>
#include <string>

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

/// The same check for any `feature` (base/wire/feature_bits.h). The error begins with `why`.
[[nodiscard]] Result<void> check_support(const EpochContents& epoch, const Membership& members,
                                         std::uint64_t feature, std::string why);

}  // namespace coterie
