#pragma once

#include <optional>
#include <string>

#include "base/error.h"
#include "client/core/call.h"
#include "client/core/connections/links.h"
#include "client/core/connections/ring_source.h"

namespace coterie::client {

/// Returns the error for a bucket that the epoch lacks. It lists the buckets that exist.
[[nodiscard]] Error unknown_bucket(const std::string& name, const Epoch& epoch);

/// Returns the error to report to the caller, normally that of the last attempt. If that attempt
/// was never sent but an earlier one was, the earlier error says more. It is then returned instead,
/// with the last error appended to its message.
[[nodiscard]] Error last_error_of(const Call& call);

/// Returns the error of a write in doubt whose node can no longer recognize a retry.
[[nodiscard]] Error cannot_repeat(const Call& call);

/// Returns the error with which a call ends. Its code is `unknown_outcome` exactly if the call may
/// have written something.
[[nodiscard]] Error with_outcome(const Call& call, Error error);

/// Names the cause of a failed call. The last error of a call is often only a symptom: a closed
/// connection, or a deadline that has passed. All connections of the client together show more.
class Causes {
 public:
  Causes(const Links& links, const RingSource& source) : links_(links), source_(source) {}

  void on_open() { common_.reset(); }
  void on_closed(const Error& why);
  /// Call this when no node has given the ring.
  void on_unreachable(const Error& why) { common_ = why; }

  /// Returns the error of a call whose deadline has passed.
  [[nodiscard]] Error expiry(const Call& call) const;
  /// Returns the error to report for a call that has failed with `error`.
  [[nodiscard]] Error explain(const Call& call, Error error) const;

 private:
  const Links& links_;
  const RingSource& source_;
  /// The reason why no connection opens: the log-in is refused, or no node can be reached.
  std::optional<Error> common_;
};

}  // namespace coterie::client
