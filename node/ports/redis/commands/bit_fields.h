#pragma once

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

// The commands that read and write integers at bit offsets.
void getbit(Invocation& call);
void setbit(Invocation& call);
/// Executes BITFIELD and BITFIELD_RO.
void bitfield(Invocation& call);

}  // namespace coterie::redis
