#pragma once

#include "base/error.h"
#include "client/core/call.h"

namespace coterie::client {

/// Runs the checks on a request that do not need a node, such as the size limits for key, value and
/// context.
[[nodiscard]] Result<void> validate(const Call::Request& request);
/// Refuses a change for a bucket that does not merge. A node of an older release would store the
/// encoded change as a value. Also refuses a precheck that does not suit the write or the bucket.
[[nodiscard]] Result<void> check_bucket(const Call::Request& request, const Bucket& bucket);
/// Returns the error for a deadline that is not between 1 ms and limits::request_deadline_most.
[[nodiscard]] std::unexpected<Error> wrong_deadline();

}  // namespace coterie::client
