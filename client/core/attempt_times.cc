#include "client/core/attempt_times.h"

#include <algorithm>
#include <chrono>

#include "base/backoff.h"
#include "base/limits/index_limits.h"

namespace coterie::client {
namespace {

/// A linearizable call may cross the link between sites several times.
constexpr int attempt_factor_between_sites = 5;

Duration attempt_time(const Call& call, const Epoch& epoch, const Bucket& bucket, Duration usual) {
  if (call.is_query()) {
    // A node works on a query for up to query_try_time, or half of the deadline.
    const Duration work = limits::query_try_time;
    return std::max<Duration>(
        usual, std::min<Duration>(work + usual, (call.deadline - call.began) * 2 / 3));
  }
  if (!bucket.is_linearizable() || (epoch.sites().size() < 2 && epoch.new_sites().size() < 2))
    return usual;
  return std::clamp((call.deadline - call.began) / 2, usual, attempt_factor_between_sites * usual);
}

}  // namespace

Instant attempt_end(const Call& call, const Epoch& epoch, const Bucket& bucket, Duration usual) {
  if (call.is_bound() || call.is_watch() || call.only_target()) return call.deadline;
  return std::min(call.deadline, call.sent + attempt_time(call, epoch, bucket, usual));
}

Duration pause_before(const Call& call, bool was_sent, const RetryOptions& retry, Random& random) {
  const bool is_link_lost = !was_sent || call.last_error->code == ErrorCode::closed;
  if (call.tries == 1 && is_link_lost && !call.is_in_doubt) return Duration::zero();
  const Backoff backoff{.least = retry.backoff_least, .most = retry.backoff_most};
  return std::max<Duration>(backoff.pause(std::max(call.tries, 1U), random),
                            std::chrono::milliseconds(call.last_error->retry_after_ms));
}

std::optional<Duration> pause_at_rate_limit(const Call& call, Instant now,
                                            const RetryOptions& retry, Random& random) {
  const Duration named = std::chrono::milliseconds(call.last_error->retry_after_ms);
  const Duration most = call.deadline - now - (call.deadline - call.began) / 10;
  if (named >= most) return std::nullopt;
  // Many calls may wait for the same limit. Jitter and backoff keep them from returning together.
  const Backoff backoff{.least = retry.backoff_least, .most = retry.backoff_most};
  const Duration spread = named + jitter(random, named / 2);
  return std::min(most, std::max(spread, backoff.pause(call.rate_refusals, random)));
}

void note_silence(Links& links, const Call& call, Instant now) {
  if (call.has_own_pace()) return;
  links.on_silence(call.target, call.is_write(), now - call.sent, now);
}

void note_late_error(Links& links, const Call& call, ErrorCode code, Instant now) {
  const bool is_late = code == ErrorCode::expired || code == ErrorCode::unavailable ||
                       code == ErrorCode::unknown_outcome;
  if (!is_late || call.has_own_pace()) return;
  links.on_late_error(call.target, call.is_write(), now - call.sent, now);
}

bool comes_too_late(const Links& links, const Call& call, Instant now) {
  const Duration left = call.deadline - now;
  return call.asked.empty() && now - call.began > left && left < 2 * links.latency(call.target);
}

}  // namespace coterie::client
