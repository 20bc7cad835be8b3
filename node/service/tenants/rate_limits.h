#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "base/env/alarm.h"
#include "base/error.h"
#include "node/common/ring_view.h"
#include "node/peers/shard_calls.h"
#include "node/service/tenants/held_back.h"
#include "node/service/tenants/rate_grants.h"

namespace coterie::tenants {

/// Enforces the buckets' rate limits on one shard, with a token bucket for each. A limit holds for
/// the whole cluster, and the shard's part of it is its *grant*. While a limited bucket has
/// requests here, the shard regularly asks the first living node for a new grant. Used by one
/// thread.
class RateLimits {
 public:
  RateLimits(const Clock& clock, Timers& timers, ShardCalls& calls, ShardCalls::Target self);

  void set_view(std::shared_ptr<const RingView> view);

  /// Takes tokens for a request, or refuses it. Errors: overloaded, with the reason rate_limited.
  [[nodiscard]] Result<void> admit(const Bucket& bucket, double requests, std::size_t bytes);
  /// Takes tokens for work that cannot be refused, such as an answer. If too few tokens are left,
  /// admit() refuses the next requests.
  void charge(BucketId bucket, double requests, std::size_t bytes);

  /// Returns true if charges have taken more tokens than the bucket had.
  [[nodiscard]] bool is_in_debt(BucketId bucket);

  /// Adds this shard's counts to `all`.
  void report(std::map<BucketId, HeldBack>& all) const;

 private:
  struct Limited {
    Rate limit = {};
    Rate grant = {};
    Rate full_grant = {};  // the last grant for a demand of the whole limit; 0 if there is none
    Rate tokens = {};
    Instant filled;
    Rate used = {};          // since the last report
    Rate is_short = {};      // 1 if a request has lacked tokens since the last report
    bool is_active = false;  // true if the next report names the bucket
    std::uint64_t refused = 0;
    Instant held_until = Instant::min();

    void fill(Instant now);
    void take_grant(const Rate& granted, const Rate& demand, Instant now);
  };

  [[nodiscard]] Rate idle_grant(const Rate& limit) const;
  [[nodiscard]] Duration period() const;
  /// Returns the seconds until the shard has the tokens for which a refused client waits.
  [[nodiscard]] double wait_for(const Limited& limited, std::size_t kind, Instant now) const;
  void ask();
  [[nodiscard]] Bytes answer(const ShardCalls::Message& message);

  const Clock& clock_;
  ShardCalls& calls_;
  ShardCalls::Target self_;
  std::shared_ptr<const RingView> view_;
  std::size_t shards_ = 1;  // the number of shards in the cluster
  std::map<BucketId, Limited> limited_;
  Instant asked_;
  RateGrants grants_;
  Alarm alarm_;
};

}  // namespace coterie::tenants
