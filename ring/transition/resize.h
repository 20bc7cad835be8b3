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

/// Returns a bucket's R and W after a resize. A number that was a majority of the owners becomes
/// the new majority. A number that was all owners becomes all new owners. Other numbers stay as
/// they are, if the new number of copies allows it.
///
/// Each node computes this for itself, so changing these rules needs a new version of the epoch
/// format.
[[nodiscard]] Quorums resized(Quorums before, Resize resize);

/// Returns the bucket with its R and W after a resize. This also resets `least_r` and `least_w`,
/// because a resize brings every older write to all new owners.
[[nodiscard]] Bucket resized(Bucket bucket, Resize resize);

}  // namespace coterie::transition
