#pragma once

#include <cstdint>

#include "base/error.h"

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

/// Returns true if a write that failed in this way may have been executed.
[[nodiscard]] inline bool leaves_in_doubt(const TryFailure& failure) {
  return failure.was_sent && executed(failure.code) == Executed::unknown;
}

}  // namespace coterie::client
