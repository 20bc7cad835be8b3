#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "client/changes.h"
#include "client/results.h"

/// The decision logic for clients that hold or wait for a lock. These classes do no I/O, and take
/// the current time as an argument.
///
/// A lock consists of two records with the same partition key. The first has an empty sort key, and
/// exists while somebody holds the lock. Its value names the holder, and its revision is the
/// fencing token. The second is the lease, which the holder rewrites periodically to show that it
/// is alive.
namespace coterie::client {

inline constexpr BytesView lease_sort_key = "lease";
inline constexpr std::chrono::milliseconds lock_time_to_live_least = std::chrono::seconds(1);
inline constexpr std::chrono::milliseconds lock_time_to_live_most = std::chrono::hours(24);

/// The value of the record that a lock's holder rewrites to show that it is alive. Its text is
/// "TIME_TO_LIVE_MS ID".
struct Lease {
  std::chrono::milliseconds time_to_live{0};
  std::uint64_t id = 0;  ///< a random number that lets a holder recognise its own lease

  bool operator==(const Lease&) const = default;
};
[[nodiscard]] Bytes encode(const Lease& lease);
[[nodiscard]] std::optional<Lease> decode_lease(BytesView text);

/// Returns true if the two records of a lock hold something else, which a holder would destroy. A
/// holder writes its lease together with the lock's record, and again later.
[[nodiscard]] bool holds_other_data(const Found& lock, const Found& lease);
[[nodiscard]] std::unexpected<Error> not_a_lock();

/// Returns the error to give as the reason for a lost lock. `latest` is the error of the last
/// renewal, and `earlier` is this function's result for the renewals that failed before it.
[[nodiscard]] Error cause_of_loss(const std::optional<Error>& earlier, Error latest);

/// Computes how long a client can safely assume that it still holds its lock. The holder counts the
/// time to live from when it sends a renewal. Waiters start counting later, when they see the
/// renewed lease. So the holder stops before any waiter takes the lock.
class Tenure {
 public:
  Tenure(std::chrono::milliseconds time_to_live, Instant sent)
      : time_to_live_(time_to_live), sent_(sent) {}

  void on_renewed(Instant sent) { sent_ = std::max(sent_, sent); }
  [[nodiscard]] Instant renews_at() const { return sent_ + time_to_live_ / 3; }
  /// Returns the time at which to warn the holder that the lock is about to expire, so that the
  /// holder can stop its work in time.
  [[nodiscard]] Instant warns_at() const { return sent_ + time_to_live_ * 2 / 3; }
  /// Returns the time at which the holder must assume that it has lost the lock. This is after 99%
  /// of the time to live, to allow for clock drift.
  [[nodiscard]] Instant ends_at() const { return sent_ + time_to_live_ * 99 / 100; }

 private:
  Duration time_to_live_;
  Instant sent_;
};

/// Tracks the lock state that a waiting client has seen, and computes when the client may take the
/// lock. A free lock may be taken immediately. A held lock may be taken once its lease has gone
/// unchanged for a full time to live. The attempt succeeds only if both of the lock's records still
/// have the revisions that the client saw.
class Waiter {
 public:
  /// `own` is the lease that the waiter will write. The waiter first assumes that nobody holds the
  /// lock.
  explicit Waiter(const Lease& own) : own_(own) {}

  /// Updates the waiter with the lock and lease records from a reply. `now` must be a time taken
  /// after the reply arrived.
  void on_seen(const Found& lock, const Found& lease, Instant now);
  /// Returns the time at which the waiter may take the lock, unless the lock's records change
  /// before then.
  [[nodiscard]] Instant takes_at() const { return takes_at_; }
  [[nodiscard]] std::uint64_t lock_revision() const { return lock_revision_; }
  [[nodiscard]] std::uint64_t lease_revision() const { return lease_revision_; }

 private:
  Lease own_;
  Instant takes_at_ = Instant::min();
  std::uint64_t lock_revision_ = 0;
  std::uint64_t lease_revision_ = 0;
};

}  // namespace coterie::client
