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

/// Returns a bucket's R and W after a resize. A quorum that meant "a majority" or "all owners"
/// keeps that meaning. Other values stay the same if they are valid for the new number of copies.
///
/// Each node computes this independently, so changing these rules requires a new version of the
/// epoch format.
[[nodiscard]] Quorums resized(Quorums before, Resize resize);

/// Returns the bucket with R and W adjusted for a resize. Also resets `least_r` and `least_w`: a
/// resize copies all earlier writes to every new owner, so past values of R and W no longer matter.
[[nodiscard]] Bucket resized(Bucket bucket, Resize resize);

}  // namespace coterie::transition
