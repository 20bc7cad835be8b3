#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/instant.h"
#include "node/service/tenants/limits.h"

namespace coterie::tenants {

/// Counts the time that a shard spends on each tenant, and decides when the next request of a
/// tenant may begin. A tenant that takes much of a busy shard's time is *heavy*. Only heavy tenants
/// have to wait. This class does no I/O.
class ShareLedger {
 public:
  struct Now {
    Instant time;
    Duration busy_before_turn{};  ///< the loop's busy time before this turn; also the turn's id
    Duration busy{};              ///< the loop's busy time, including this turn
  };
  /// The work of one event of the loop.
  struct Work {
    BucketId tenant;  ///< 0 if the event has worked for no tenant
    Duration time{};
    std::uint64_t requests_begun = 0;
  };

  /// Returns true while several tenants use the shard. Only then must the caller charge the events.
  [[nodiscard]] bool is_shared() const { return is_shared_; }
  /// Returns true if any tenant is heavy.
  [[nodiscard]] bool is_pacing() const { return is_pacing_; }
  [[nodiscard]] bool is_heavy(BucketId tenant) const;
  [[nodiscard]] bool knows(BucketId tenant) const { return tenants_.contains(tenant); }

  /// Notes that the tenant uses the shard. Returns true if the shard has just become shared. The
  /// caller must then call begin_period().
  [[nodiscard]] bool meet(BucketId tenant, Instant now);
  void begin_period(const Now& now);
  /// Returns true if this call has computed the shares anew, and may have forgotten tenants.
  [[nodiscard]] bool charge(const Work& work, const Now& now);

  // The following functions need a known tenant. The ledger never forgets a tenant with a queue.

  void set_queued(BucketId tenant, std::size_t requests);
  /// Charges the usual cost of a request in advance. Call this when the request begins.
  void expect_request(BucketId tenant, const Now& now);
  /// Returns the time from which the tenant's share allows another request.
  [[nodiscard]] Instant next_start(BucketId tenant) const;
  /// Returns false if the tenant has used up its slice of the current turn.
  [[nodiscard]] bool has_slice(BucketId tenant, const Now& now) const;
  /// Estimates how long a new request would wait in the tenant's queue.
  [[nodiscard]] Duration queue_time(BucketId tenant) const;

 private:
  struct Account {
    Instant paid_until;  // at this time, the tenant's share has paid for the work
    Duration turn{};     // identifies the turn that `in_turn` counts
    Duration in_turn{};
  };
  struct Tenant {
    Instant seen;
    std::size_t queued = 0;
    bool is_heavy = false;
    bool is_alone = false;    // no other tenant has used the shard for a while
    bool has_waited = false;  // in this period
    Duration used{};          // in this period
    // These sums are halved in each period. Their ratio is the cost of a request.
    Duration recent_time{};
    double recent_requests = 0;
    // A request must fit into both accounts. Most of its work is measured only after it has begun,
    // so `expected` gets its usual cost in advance. Otherwise too many requests would begin.
    Account measured;
    Account expected;

    [[nodiscard]] Duration cost() const;
  };

  void review(const Now& now);
  [[nodiscard]] bool is_alone(BucketId id, const Tenant& tenant, Instant now) const;
  [[nodiscard]] Duration paced(Duration work) const;
  void add_work(const Tenant& tenant, Account& account, Duration work, Instant began,
                Duration turn) const;

  std::map<BucketId, Tenant> tenants_;
  bool is_shared_ = false;
  bool is_pacing_ = false;
  double level_ = 1;  // the part of the time that a heavy tenant gets
  Instant period_began_;
  Duration busy_before_period_{};
};

/// Finds the tenants that ask for most of the written bytes, while the disk of a shard is behind.
/// This class does no I/O.
class WriteShares {
 public:
  enum class Part : std::uint8_t {
    all,  ///< no other tenant has written lately
    large,
    small,  ///< less than 1 / limits::write_share_small of the largest tenant's bytes
  };

  /// Counts a write, and returns its tenant's part of the recent bytes.
  [[nodiscard]] Part add(BucketId tenant, std::size_t bytes, Instant now) {
    if (now - halved_ >= limits::write_share_period) halve(now);
    const std::uint64_t own = bytes_[tenant] += bytes;
    largest_ = std::max(largest_, own);
    if (bytes_.size() == 1) return Part::all;
    return own * limits::write_share_small < largest_ ? Part::small : Part::large;
  }

 private:
  void halve(Instant now) {
    if (now - halved_ >= limits::tenant_memory) bytes_.clear();
    halved_ = now;
    largest_ = 0;
    for (auto& [tenant, bytes] : bytes_) largest_ = std::max(largest_, bytes /= 2);
    std::erase_if(bytes_, [](const auto& each) { return each.second == 0; });
  }

  std::map<BucketId, std::uint64_t> bytes_;
  std::uint64_t largest_ = 0;
  Instant halved_;
};

}  // namespace coterie::tenants
