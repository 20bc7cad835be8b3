#pragma once

#include <optional>

#include "base/instant.h"
#include "base/random.h"
#include "client/core/call.h"
#include "client/options.h"

namespace coterie::client {

/// Returns when the attempt that was just sent stops waiting for its answer. Then the client asks a
/// second owner, which competes with the first if the call is linearizable.
[[nodiscard]] Instant attempt_end(const Call& call, const Epoch& epoch, const Bucket& bucket,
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

/// Reports how long this call has waited without an answer, so that its link can lower the limit on
/// requests in flight. Scans are ignored, because their latency depends on how much they read.
void note_silence(Links& links, const Call& call, Instant now);

/// If the error may come from a timeout at the node, tells the link how long the reply took, so
/// that it can lower its limit on requests in flight. A successful reply would have taken even
/// longer. Other errors are ignored: a node sends them at once, so they say nothing about its
/// latency.
void note_late_error(Links& links, const Call& call, ErrorCode code, Instant now);

/// Returns true if an unsent call has used more than half of its timeout, and its answer would
/// probably arrive after its deadline. Such a call is not sent, because it would only delay other
/// calls.
[[nodiscard]] bool comes_too_late(const Links& links, const Call& call, Instant now);

}  // namespace coterie::client
