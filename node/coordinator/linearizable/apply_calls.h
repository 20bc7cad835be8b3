#pragma once

#include "node/coordinator/linearizable/applies.h"

/// Converts between a client's request and the call that a proposer runs.
namespace coterie::coordinator {

/// Checks that the request may run its function.
[[nodiscard]] Result<void> check_call(const Applies::Start& start);
[[nodiscard]] registers::Call call_of(const Applies::Start& start, bool only_reads, const Now& now);
/// Returns the request that repeats a call on the register `key`. It points into both arguments.
[[nodiscard]] wire::Apply retry_of(const registers::Call& call, BytesView key, const Now& now);

}  // namespace coterie::coordinator
