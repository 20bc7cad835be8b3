#pragma once

#include <algorithm>
#include <span>

#include "ring/bucket.h"

namespace coterie {

/// Returns true if one of the buckets is linearizable. Older builds refuse an epoch with such a
/// bucket (base/wire/feature_bits.h).
[[nodiscard]] inline bool has_linearizable(std::span<const Bucket> buckets) {
  return std::ranges::any_of(buckets, &Bucket::is_linearizable);
}

}  // namespace coterie
