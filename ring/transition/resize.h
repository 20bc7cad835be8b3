#pragma once

#include <compare>
#include <cstdint>

#include "ring/bucket.h"

namespace coterie::transition {

/// The R and W of a bucket.
struct Quorums {
  std::uint32_t r = 1;
  std::uint32_t w = 1;

  auto operator<=>(const Quorums&) const = default;
};

/// The number of copies before and after a change. The two are equal unless the change is a resize.
struct Resize {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
};

/// Returns the R and W that a bucket has among the new owners. "Most owners" and "all owners" keep
/// their meaning. Other numbers stay as they are, if the new number of copies allows it.
///
/// Each node computes this for itself, so other rules would need a new format of epochs.
[[nodiscard]] Quorums resized(Quorums before, Resize resize);

/// Returns the bucket as the new owners have it. A resize forgets the lowest R and W, because it
/// brings every older write to all new owners.
[[nodiscard]] Bucket resized(Bucket bucket, Resize resize);

}  // namespace coterie::transition
