#pragma once

#include <optional>
#include <string>

#include "base/error.h"
#include "base/instant.h"
#include "base/random.h"
#include "client/core/call.h"
#include "client/core/connections/links.h"
#include "client/core/connections/ring.h"
#include "client/core/node_health.h"
#include "client/options.h"

namespace coterie::client {

/// Chooses the node that a call asks next. It lives only for one choice.
struct TargetChoice {
  const Options& options;
  const Ring& ring;
  Links& links;
  const NodeHealth& health;
  Instant now;

  /// Checks that the client's site suits the call. Errors: `invalid_argument` if the call needs a
  /// site and the client has none; `unavailable` if the client's site holds no copies.
  [[nodiscard]] Result<void> check_site(const Call& call, const Bucket& bucket) const;

  /// Returns the node to ask, normally an owner. The preferences are, in this order:
  /// 1. owners without signs of a failure
  /// 2. owners that this call has not asked yet
  /// 3. the owner with the fewest requests on its link (in a linearizable bucket: the first owner)
  ///
  /// Ties are broken at random. If every owner seems dead and the bucket is sloppy, it takes the
  /// first fallback that seems alive. A node in another site is taken only if the options allow it,
  /// and each owner in the client's site seems dead or was asked already.
  [[nodiscard]] std::optional<Target> choose(const Call& call, const Bucket& bucket,
                                             PartitionId partition, Random& random) const;

  /// Returns the node's site if that is not the client's. Otherwise returns an empty string.
  [[nodiscard]] std::string other_site_of(NodeId node) const;

 private:
  [[nodiscard]] bool is_far(NodeId node) const;
  [[nodiscard]] std::optional<Target> fallback_of(PartitionId partition) const;
};

}  // namespace coterie::client
