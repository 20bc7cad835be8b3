#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "client/changes.h"

/// These classes decide what the holder of a lock and the waiters do. They do no I/O, and get the
/// time as an argument.
///
/// A lock consists of two records with the same partition key. The first record has an empty sort
/// key, and exists while somebody holds the lock. Its value names the holder, and its revision is
/// the fencing token. The second record is the lease. The holder writes it again and again to show
/// that it is alive.
namespace coterie::client {

inline constexpr BytesView lease_sort_key = "lease";
inline constexpr std::chrono::milliseconds lock_time_to_live_least = std::chrono::seconds(1);
inline constexpr std::chrono::milliseconds lock_time_to_live_most = std::chrono::hours(24);

/// Returns true if another try may succeed later. `unknown_bucket` is final: before it reports this
/// error, the client has already waited for nodes that may not know a new bucket yet.
[[nodiscard]] inline bool may_pass(const Error& error) {
  if (error.code == ErrorCode::unknown_bucket) return false;
  return retryable(error.code) || error.code == ErrorCode::unknown_outcome ||
         error.code == ErrorCode::expired;
}

/// The value of the record that a lock's holder rewrites to show that it is alive. Its text is
/// "TIME_TO_LIVE_MS ID".
struct Lease {
  std::chrono::milliseconds time_to_live{0};
  std::uint64_t id = 0;  ///< a random number, by which a holder recognises its own lease

  bool operator==(const Lease&) const = default;
};
[[nodiscard]] Bytes encode(const Lease& lease);
[[nodiscard]] std::optional<Lease> decode_lease(BytesView text);

/// Computes how long a holder can be sure of its lock. For the holder, the time to live begins when
/// it sends a renewal. For waiters it begins later, when they see the renewed lease. So the holder
/// stops before a waiter takes the lock.
class Tenure {
 public:
  Tenure(std::chrono::milliseconds time_to_live, Instant sent)
      : time_to_live_(time_to_live), sent_(sent) {}

  void on_renewed(Instant sent) { sent_ = std::max(sent_, sent); }
  [[nodiscard]] Instant renews_at() const { return sent_ + time_to_live_ / 3; }
  /// Returns when the holder must be warned, so that it can stop its work in time.
  [[nodiscard]] Instant warns_at() const { return sent_ + time_to_live_ * 2 / 3; }
  /// Returns when the holder must assume that somebody else gets the lock. This is after 99 % of
  /// the time to live, because clocks differ in speed.
  [[nodiscard]] Instant ends_at() const { return sent_ + time_to_live_ * 99 / 100; }

 private:
  Duration time_to_live_;
  Instant sent_;
};

/// Remembers what a waiter has seen of a lock, and computes when it may take the lock. A free lock
/// may be taken at once. A held lock may be taken when its lease has not changed for its time to
/// live. Taking succeeds only if both records still have the revisions that the waiter saw.
class Waiter {
 public:
  /// `own` is the lease that the waiter will write. The waiter first assumes that nobody holds the
  /// lock.
  explicit Waiter(const Lease& own) : own_(own) {}

  /// Notes the lock's two records as a request has found them. `now` must be read after the answer
  /// has arrived.
  void on_seen(const Found& lock, const Found& lease, Instant now);
  /// Returns when the waiter may take the lock if the records do not change before.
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
