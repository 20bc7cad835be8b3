#pragma once

#include <optional>

#include "base/instant.h"
#include "base/random.h"
#include "client/core/call.h"
#include "client/options.h"

namespace coterie::client {

/// Returns how long one attempt waits for its answer. Then the client asks a second owner, which
/// competes with the first if the call is linearizable.
[[nodiscard]] Duration attempt_time(const Call& call, const Epoch& epoch, const Bucket& bucket,
                                    Duration usual);

/// Returns the backoff before the next attempt. It is zero if the first attempt failed with a
/// connection error, because the other owners are probably reachable. A write that may have been
/// executed always backs off.
[[nodiscard]] Duration pause_before(const Call& call, bool was_sent, const RetryOptions& retry,
                                    Random& random);

/// Returns the pause after an attempt that has met a rate limit. Returns nullopt if the wait that
/// the node has named would leave less than a tenth of the call's time for the next attempt.
[[nodiscard]] std::optional<Duration> pause_at_rate_limit(const Call& call, Instant now,
                                                          const RetryOptions& retry,
                                                          Random& random);

}  // namespace coterie::client
