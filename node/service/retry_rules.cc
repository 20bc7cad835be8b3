#include "node/service/retry_rules.h"

#include <algorithm>
#include <chrono>

#include "base/backoff.h"
#include "base/wire/stretched.h"
#include "node/service/local_client_limits.h"

namespace coterie::service {
namespace {

constexpr Backoff local_backoff{std::chrono::milliseconds(1), std::chrono::milliseconds(128)};

/// While nodes are lost, a request of a session or with a context is refused after this many tries.
constexpr unsigned floor_tries = 3;

bool may_pass_soon(ErrorCode code) {
  if (code == ErrorCode::read_only || code == ErrorCode::hints_full) return false;
  return retryable(code) || code == ErrorCode::expired;
}

/// Returns true if a request that a rate limit has refused is sent again.
bool waits_for_rate_limit(Error& error, RetryState& state, const FailedAttempt& failed) {
  state.is_admitted = false;
  if (failed.is_for_block && state.tries < limits::local_block_tries) {
    constexpr std::chrono::duration<std::uint32_t, std::milli> most = limits::local_try_time;
    state.began = failed.turn_began;
    error.retry_after_ms = std::min(error.retry_after_ms, most.count());
  }
  // A command of several requests waits for a while, because a refusal would leave it half done.
  return failed.is_for_block ||
         (state.steps_began && failed.turn_began + std::chrono::milliseconds(error.retry_after_ms) <
                                   *state.steps_began + limits::local_steps_time);
}

}  // namespace

NextAttempt next_attempt(Error& error, RetryState& state, const FailedAttempt& failed) {
  if (failed.asked_follower && error.code == ErrorCode::not_owner) {
    return {.when = NextAttempt::When::now_at_coordinator};
  }
  if (error.reason == ErrorReason::rate_limited && !waits_for_rate_limit(error, state, failed)) {
    if (state.may_have_run) error.code = ErrorCode::unknown_outcome;
    return {};
  }
  if (error.reason == ErrorReason::not_repeatable) {
    if (state.may_have_run || executed(error.code) == Executed::unknown) {
      error.code = ErrorCode::unknown_outcome;
      return {};
    }
    state.may_have_name = false;
    return {.when = NextAttempt::When::after_pause};
  }
  if (state.window.widen(error, failed.now)) {
    error.retry_after_ms = 0;
    state.name.is_rough = state.window.lead_ms() != 0;
  }
  Duration pause = std::max<Duration>(std::chrono::milliseconds(error.retry_after_ms),
                                      local_backoff.doubled(state.tries));
  if (executed(error.code) == Executed::unknown) {
    if (failed.runs_once || state.name.repetition == repetitions_most) {
      error.code = ErrorCode::unknown_outcome;
      return {};
    }
    if (state.repeat == Repeat::by_name) ++state.name.repetition;
    if (!failed.is_apply && state.repeat != Repeat::by_id)
      pause = std::max(pause, state.window.abandon() - failed.now);
    state.may_have_run = !failed.only_reads;
    if (failed.only_reads) error.code = ErrorCode::unavailable;
  }
  if (state.name.is_too_old(state.window.lead_ms())) {
    error = {.code = ErrorCode::unknown_outcome,
             .message = "the write cannot be repeated safely, because this node's clock is behind",
             .reason = ErrorReason::not_repeatable};
    return {};
  }
  const Duration age = failed.now - state.began;
  // A node that does not know a bucket may learn of it soon, but a deleted bucket never returns.
  if (error.code == ErrorCode::unknown_bucket && failed.is_bucket_deleted) {
    error.message = "the bucket was deleted, emptied, or replaced by a restore";
  } else if (error.code == ErrorCode::unavailable && state.tries >= floor_tries &&
             !state.may_have_run && failed.may_need_lost_nodes) {
    error.message += "; try another node";
  } else if (may_pass_soon(error.code) && age + pause < stretched(limits::local_retry_time) &&
             pause < failed.time_left) {
    return {.when = NextAttempt::When::after_pause,
            .pause = pause,
            .is_shortened = age >= stretched(limits::local_try_time)};
  }
  // If an earlier attempt may have run, the client must learn that the result is unknown. The
  // exception is too_large: a register returns it only if no earlier attempt was executed.
  if (state.may_have_run && error.code != ErrorCode::too_large) {
    error.code = ErrorCode::unknown_outcome;
  }
  return {};
}

}  // namespace coterie::service
