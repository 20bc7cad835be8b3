#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "ring/epoch.h"

namespace coterie::tenants {

/// Requests per second, and bytes per second.
using Rate = std::array<double, 2>;
using Rates = std::map<BucketId, Rate>;

/// Returns the bucket's limits. 0 means that there is none.
[[nodiscard]] Rate max_rate_of(const Bucket& bucket);

/// The form of demands and grants in messages. It is exact to a thousandth.
[[nodiscard]] Bytes encode_rates(const Rates& rates);
[[nodiscard]] std::optional<Rates> decode_rates(BytesView bytes);

/// Divides the rate limits among the shards that use them. One shard of the cluster does this for
/// all others. It stores only the latest reports, so another shard can take over.
class RateGrants {
 public:
  struct Report {
    Rates demands;
    Instant valid_until;
  };

  /// Notes what the shard `from` needs, and returns its part of each limit. Shards with a small
  /// demand get all of it, and the others get equal parts. What nobody needs is divided equally.
  [[nodiscard]] Rates grant(BytesView from, Report report, const Epoch& epoch, Instant now);

 private:
  std::map<Bytes, Report> reports_;
};

}  // namespace coterie::tenants
