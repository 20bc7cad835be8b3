#pragma once

#include <algorithm>
#include <cstdint>

#include "base/error.h"
#include "client/core/call.h"

namespace coterie::client {

/// Describes how one attempt at a call failed.
struct TryFailure {
  ErrorCode code = ErrorCode::internal;
  /// True if the request may have reached the node. If false, the request was certainly not
  /// executed, regardless of the error code.
  bool was_sent = true;
};

/// Where a failed call may be tried again.
enum class NextTry : std::uint8_t {
  none,      // do not try again: the call fails
  anywhere,  // try again at any owner
  // Retry only on the same node, with the same request id, and only if the node has not restarted.
  same_node,
};

/// Decides where a call may be tried again after a failure.
/// - A read may go to any owner if another try can help.
/// - A write may go to any owner if it is certain that no earlier try was executed.
/// - A write that may have been executed may go only to the node that remembers its request id.
///
/// `was_in_doubt` is true if an earlier try may have been executed.
[[nodiscard]] NextTry next_try(bool is_write, bool was_in_doubt, const TryFailure& failure);
/// Applies these rules to a call. Also ends a write at a fallback, and a log-in that keeps failing.
[[nodiscard]] NextTry next_try(const Call& call, const TryFailure& failure, const Epoch& epoch);

/// Returns true if a write that failed in this way may have been executed.
[[nodiscard]] inline bool leaves_in_doubt(const TryFailure& failure) {
  return failure.was_sent && executed(failure.code) == Executed::unknown;
}

/// Returns true if a node has asked for a long wait before the next query, as it does during the
/// build of an index. Other nodes would say the same, so the caller gets this error at once.
[[nodiscard]] inline bool must_query_later(const Call& call, const Error& error) {
  constexpr std::uint32_t long_wait_ms = 1000;
  return call.is_query() && error.code == ErrorCode::unavailable &&
         error.retry_after_ms >= long_wait_ms;
}

/// Limits retries to a fraction of all calls, so that clients do not multiply the load on a
/// struggling cluster. Each call adds a small amount to the budget, and each retry costs 1.
class RetryBudget {
 public:
  RetryBudget(double ratio, double burst) : ratio_(ratio), burst_(burst), tokens_(burst) {}

  void on_call() { tokens_ = std::min(burst_, tokens_ + ratio_); }
  /// Takes 1 from the budget for a retry. Returns false if less than 1 is left.
  [[nodiscard]] bool take() {
    if (tokens_ < 1) return false;
    tokens_ -= 1;
    return true;
  }
  [[nodiscard]] double tokens() const { return tokens_; }

 private:
  double ratio_;
  double burst_;
  double tokens_;
};

}  // namespace coterie::client
