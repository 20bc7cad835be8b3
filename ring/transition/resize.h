#pragma once

#include <compare>
#include <cstdint>

#include "ring/bucket.h"

namespace coterie::transition {

/// The R and W of a bucket.
struct Quorums {
  std::uint32_t r = 1;
  std::uint32_t w = 1;
  SiteQuorum r_sites = SiteQuorum::none;  ///< as in Bucket
  SiteQuorum w_sites = SiteQuorum::none;

  auto operator<=>(const Quorums&) const = default;
};

/// Returns the quorums of a bucket's requests. A restore is meant for all sites, so in a staging
/// bucket `local` is `each`.
[[nodiscard]] inline Quorums quorums_of(const Bucket& bucket) {
  if (bucket.has_site_quorums() && bucket.is_staging()) {
    return {bucket.r, bucket.w, SiteQuorum::each, SiteQuorum::each};
  }
  return {bucket.r, bucket.w, bucket.r_sites, bucket.w_sites};
}

/// The number of copies before and after a change. The two are equal unless the change is a resize.
struct Resize {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
};

/// Returns a bucket's R and W after a resize. "A majority" stays a majority, and "all owners" stays
/// all owners: from 3 to 5 copies, 2 becomes 3 and 3 becomes 5. Any other value is capped at the
/// new number of copies. If reads and writes would then not overlap, the greater of R and W is
/// raised.
///
/// Each node computes this independently, so changing these rules requires a new version of the
/// epoch format.
[[nodiscard]] Quorums resized(Quorums before, Resize resize);

/// Returns the bucket with the R and W that it has after a resize. Its former lowest R and W
/// (`least_r`, `least_w`) are forgotten. They no longer matter, because a resize copies all earlier
/// writes to every new owner.
[[nodiscard]] Bucket resized(Bucket bucket, Resize resize);

}  // namespace coterie::transition
