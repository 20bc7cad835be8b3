#pragma once

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Executes MONITOR, SLOWLOG, or CLIENT with INFO, LIST or KILL, and calls `done` during or after
/// this call. Returns false for any other command. Access has already checked that the user may
/// send the command; this function decides how much the user sees.
[[nodiscard]] bool run_for_operators(const Context& context, Caller& caller, const Command& command,
                                     Words words, Done& done);

}  // namespace coterie::redis
