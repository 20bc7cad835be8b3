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

[[nodiscard]] inline Needed r_of(transition::Quorums bucket, const Owners& owners) {
  if (bucket.r_sites != SiteQuorum::none) return owners.groups.needed_for(bucket.r_sites);
  return {bucket.r, among_new(bucket, owners).r};
}

[[nodiscard]] inline Needed w_of(transition::Quorums bucket, const Owners& owners) {
  if (bucket.w_sites != SiteQuorum::none) return owners.groups.needed_for(bucket.w_sites);
  return {bucket.w, among_new(bucket, owners).w};
}

/// Returns the owners that must hold a version before a feed shows it. Its reader asks in all
/// sites, so a local quorum is not enough.
[[nodiscard]] inline Needed holders_for_feed(transition::Quorums bucket, const Owners& owners) {
  if (bucket.w_sites != SiteQuorum::none) bucket.w_sites = SiteQuorum::each;
  return w_of(bucket, owners);
}

/// Returns true if the request's R or W is greater than the number of copies.
[[nodiscard]] inline bool asks_too_many(wire::Quorum asked, const Owners& owners) {
  return asked.count > owners.replicas && asked.is_number();
}

[[nodiscard]] inline Error too_many_asked(wire::Quorum asked, const Owners& owners) {
  return {.code = ErrorCode::invalid_argument,
          .message = "the request asks for " + std::to_string(asked.count) + " of " +
                     std::to_string(owners.replicas) + " owners; ask for fewer"};
}

/// Returns the owners that must answer: the request's R or W, or by default the bucket's. If the
/// request asks for more owners than a resize has left, all must answer.
[[nodiscard]] inline Needed resolve(wire::Quorum asked, Needed of_bucket, const Owners& owners) {
  if (asked.count == wire::Quorum::bucket_default) return of_bucket;
  if (asked.count == wire::Quorum::local) return owners.groups.needed_for(SiteQuorum::local);
  if (asked.count == wire::Quorum::each) return owners.groups.needed_for(SiteQuorum::each);
  const auto out_of = [asked](std::uint32_t all) {
    return asked.count == wire::Quorum::quorum ? all / 2 + 1
                                               : std::min<std::uint32_t>(asked.count, all);
  };
  Needed out{out_of(owners.replicas), out_of(owners.new_replicas)};
  if (of_bucket.sites == SiteQuorum::none) return out;
  // So many owners may include a majority of each site in any case. The request is then not weak.
  const Needed as_each{out.of_old, out.of_new, SiteQuorum::each};
  return as_each.is_below(owners.groups.sure_of_each()) ? out : as_each;
}

/// Returns the end of an error message, such as "W=2".
[[nodiscard]] inline std::string needed_in_words(const char* name, std::uint32_t count,
                                                 SiteQuorum sites) {
  std::string out = std::string(name) + "=" + quorum_text(sites, count);
  if (sites == SiteQuorum::none) return out;
  return out + " needs a majority in " +
         (sites == SiteQuorum::local ? "this node's site" : "each site");
}

}  // namespace coterie::coordinator
