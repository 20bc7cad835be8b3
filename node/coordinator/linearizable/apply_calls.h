#pragma once

#include <cstdint>

#include "node/coordinator/linearizable/applies.h"

/// Converts between a client's request and the call that a proposer runs.
namespace coterie::coordinator {

[[nodiscard]] std::uint64_t milliseconds_of(WallTime time);

/// Checks that the request may run its function.
[[nodiscard]] Result<void> check_call(const Applies::Start& start);
[[nodiscard]] registers::Call call_of(const Applies::Start& start, bool only_reads, const Now& now);
/// Returns the request that repeats a call on the register `key`. It points into both arguments.
[[nodiscard]] wire::Apply retry_of(const registers::Call& call, BytesView key, const Now& now);
/// Answers a client with an error, and counts the failure.
void refuse_call(Parts& parts, ClientHandle client, const Error& error);

}  // namespace coterie::coordinator
