#pragma once

#include <cstdint>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Says whether a range in a sorted set is given by ranks, scores or names.
enum class RangeBy : std::uint8_t { rank, score, name };

// The commands on ranges of sorted sets.
void zrange(Invocation& call);
void zrangestore(Invocation& call);
/// Executes the forms of ZRANGE that have their options in their names, such as ZREVRANGEBYSCORE.
void zrange_by(Invocation& call, RangeBy by, End from);
void zcount_by(Invocation& call, RangeBy by);
void zremrange_by(Invocation& call, RangeBy by);

}  // namespace coterie::redis
