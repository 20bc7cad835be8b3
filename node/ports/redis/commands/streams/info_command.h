#pragma once

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Runs XINFO, which describes a stream, its groups or their consumers.
void xinfo(Invocation& call);

}  // namespace coterie::redis
