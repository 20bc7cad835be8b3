#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/wire/messages.h"
#include "node/coordinator/common/parts.h"
#include "ring/transition/resize.h"

/// These functions convert a request's R or W into the number of owners that must answer. During a
/// change of owners, they count the old and the new owners separately.
namespace coterie::coordinator {

using transition::Needed;

/// Returns the R and W that a request needs from the new owners during a change of owners. These
/// are the bucket's own values, unless the number of copies changes. For example, a resize from 3
/// to 5 copies turns R = W = 2 into R = W = 3.
[[nodiscard]] inline transition::Quorums among_new(transition::Quorums bucket,
                                                   const Owners& owners) {
  if (!owners.is_resizing()) return bucket;
  return transition::resized(bucket, {owners.replicas, owners.new_replicas});
}

/// Returns the R and W for the owners that currently answer reads. These are the bucket's own
/// values until the cut-over. From then on the new owners answer, so the result is that of
/// among_new().
[[nodiscard]] inline transition::Quorums among_readers(transition::Quorums bucket,
                                                       const Owners& owners) {
  return owners.groups.stage == Stage::cut_over ? among_new(bucket, owners) : bucket;
}

[[nodiscard]] inline Needed w_of(transition::Quorums bucket, const Owners& owners) {
  return {bucket.w, among_new(bucket, owners).w};
}

/// Returns true if the request's R or W is greater than the number of copies.
[[nodiscard]] inline bool asks_too_many(wire::Quorum asked, const Owners& owners) {
  return asked.count > owners.replicas && asked.count != wire::Quorum::quorum &&
         asked.count != wire::Quorum::all;
}

[[nodiscard]] inline Error too_many_asked(wire::Quorum asked, const Owners& owners) {
  return {.code = ErrorCode::invalid_argument,
          .message = "the request asks for " + std::to_string(asked.count) + " of " +
                     std::to_string(owners.replicas) + " owners; ask for fewer"};
}

/// Returns how many out of `owners` nodes must answer: the request's R or W, or by default the
/// bucket's. If the request asks for more owners than a resize has left, all must answer.
[[nodiscard]] inline std::uint32_t resolve(wire::Quorum asked, std::uint32_t of_bucket,
                                           std::uint32_t owners) {
  if (asked.count == wire::Quorum::bucket_default) return of_bucket;
  if (asked.count == wire::Quorum::quorum) return owners / 2 + 1;
  if (asked.count == wire::Quorum::all) return owners;
  return std::min<std::uint32_t>(asked.count, owners);
}

[[nodiscard]] inline Needed resolve(wire::Quorum asked, Needed of_bucket, const Owners& owners) {
  return {resolve(asked, of_bucket.of_old, owners.replicas),
          resolve(asked, of_bucket.of_new, owners.new_replicas)};
}

}  // namespace coterie::coordinator
