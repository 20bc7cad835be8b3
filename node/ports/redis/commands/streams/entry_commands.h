#pragma once

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"

/// The commands that add, read and remove the entries of one stream.
namespace coterie::redis {

void xadd(Invocation& call);
void xtrim(Invocation& call);
void xdel(Invocation& call);
void xlen(Invocation& call);
void xrange(Invocation& call, End from);  ///< runs XRANGE or XREVRANGE
void xsetid(Invocation& call);

}  // namespace coterie::redis
