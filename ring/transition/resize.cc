#include "ring/transition/resize.h"

#include <algorithm>

namespace coterie::transition {

Quorums resized(Quorums before, Resize resize) {
  if (resize.from == resize.to) return before;
  const std::uint32_t old_majority = resize.from / 2 + 1;
  const std::uint32_t new_majority = resize.to / 2 + 1;
  // With one or two copies, "a majority" and "all owners" are the same number. If both R and W
  // equal that number, assume that a majority was meant, because that is the default.
  if (before.r == old_majority && before.w == old_majority) {
    return {new_majority, new_majority, before.r_sites, before.w_sites};
  }
  const auto scaled = [&](std::uint32_t count) {
    if (count == resize.from) return resize.to;
    return count == old_majority ? new_majority : std::min(count, resize.to);
  };
  Quorums out{.r = scaled(before.r), .w = scaled(before.w)};
  // R + W must exceed the new number of copies, so that read and write quorums overlap. Raise the
  // greater of R and W, so that requests with the smaller quorum stay fast.
  if (out.r + out.w <= resize.to) (out.r > out.w ? out.r : out.w) += resize.to + 1 - out.r - out.w;
  return out;
}

Bucket resized(Bucket bucket, Resize resize) {
  if (resize.from == resize.to) return bucket;
  const Quorums after = resized(Quorums{bucket.r, bucket.w}, resize);
  bucket.r = after.r;
  bucket.w = after.w;
  bucket.least_r = bucket.least_w = 0;
  return bucket;
}

}  // namespace coterie::transition
