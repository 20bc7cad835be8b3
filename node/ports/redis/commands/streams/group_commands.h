#pragma once

#include "node/ports/redis/commands/command.h"

/// The commands that manage consumer groups and their pending entries.
namespace coterie::redis {

void xgroup(Invocation& call);
void xack(Invocation& call);
void xpending(Invocation& call);
void xclaim(Invocation& call);
void xautoclaim(Invocation& call);

}  // namespace coterie::redis
