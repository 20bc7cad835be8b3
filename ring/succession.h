#pragma once

#include "base/error.h"
#include "ring/epoch.h"

namespace coterie {

/// Checks whether `next` may directly follow `base`. Voters of `base` accept no other epoch. The
/// rules are:
/// - `next` has the same cluster and lineage as `base`, and its number is one higher.
/// - Hash seed, partitions and the ids of buckets never change. Only staging buckets are renamed.
/// - N changes only when a resize finishes. transition::resized() then gives the new R and W.
/// - Each partition is unchanged, or one stage further with the next configuration number.
/// - Members that leave with a change are gone once it finishes.
/// - The lowest R and W that each bucket ever had are kept. Only a finished change of all
///   partitions resets the lowest R (transition::open_fence).
///
/// This function does not check whether the owners are ready for the next stage. The proposer does
/// that (ring/transition/step.h). The error is `invalid_argument` and says what is wrong.
[[nodiscard]] Result<void> check_succession(const Epoch& base, const Epoch& next);

}  // namespace coterie
