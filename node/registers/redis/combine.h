#pragma once

#include <cstdint>

#include "node/registers/redis/command.h"

namespace coterie::redis {

enum class Combination : std::uint8_t { unite, intersect, subtract };
/// What a command does with the members of its result.
enum class Delivery : std::uint8_t { returned, stored, counted };

/// Executes SUNION, SINTER, SDIFF, and their forms with STORE.
void combine_sets(Invocation& call, Combination combination, Delivery delivery);
void sintercard(Invocation& call);
/// Executes ZUNION, ZINTER, ZDIFF, their forms with STORE, and ZINTERCARD.
void combine_sorted_sets(Invocation& call, Combination combination, Delivery delivery);

}  // namespace coterie::redis
