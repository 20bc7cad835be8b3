#pragma once

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Executes the Redis command LCS.
void longest_common_subsequence(Invocation& call);

}  // namespace coterie::redis
