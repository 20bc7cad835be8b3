#pragma once

#include <cstdint>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

enum class Combination : std::uint8_t { unite, intersect, subtract };
/// Whether a set command returns its result, stores it under a key, or only counts its members.
enum class Delivery : std::uint8_t { returned, stored, counted };

/// Executes SUNION, SINTER, SDIFF and their STORE variants.
void combine_sets(Invocation& call, Combination combination, Delivery delivery);
void sintercard(Invocation& call);
/// Executes ZUNION, ZINTER, ZDIFF, their STORE variants, and ZINTERCARD.
void combine_sorted_sets(Invocation& call, Combination combination, Delivery delivery);

}  // namespace coterie::redis
