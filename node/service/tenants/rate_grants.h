#pragma once

#include <array>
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

/// Returns the bucket's two limits. A limit of 0 allows any rate.
[[nodiscard]] Rate max_rate_of(const Bucket& bucket);

/// Encodes demands or grants for a message. The rates are rounded down to thousandths.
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

  /// Notes the demands of the shard `from`, and returns its part of each limit. Small demands are
  /// met in full, and the other shards get equal parts. Any unneeded rest is divided equally.
  [[nodiscard]] Rates grant(BytesView from, Report report, const Epoch& epoch, Instant now);

 private:
  std::map<Bytes, Report> reports_;
};

}  // namespace coterie::tenants
